using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Yaml;
using HaAgent.Registration;
using Microsoft.Extensions.Logging;

namespace HaAgent.Configuration.Tests.Options;

public class LogOptionsTests
{
    [Fact]
    public void ReadsAllSettings()
    {
        var (options, warnings) = Read(
            """
            log: {type: json, level: WARN, traceback_level: debug, dateformat: '%H', static_fields: {app: x},
                  max_queue_size: 5, dir: /var/log, file_size: 10, file_num: 0, mode: 0644,
                  loggers: {patroni.ha: DEBUG, x: LOUD},
                  deduplicate_heartbeat_logs: yes, format: [message, {levelname: level}]}
            """
        );
        Assert.True(
            options
                is {
                    IsJson: true,
                    Level: LogLevel.Warning,
                    TracebackAtDebugOnly: true,
                    DateFormat: "%H",
                    MaxQueueSize: 5
                }
        );
        Assert.True(options is { Directory: "/var/log", FileSize: 10, FileCount: 0, DeduplicateHeartbeats: true });
        Assert.Equal((UnixFileMode)420, options.Mode);
        Assert.Equal(
            [new LogAttribute("message", "message"), new LogAttribute("levelname", "level")],
            options.Attributes
        );
        Assert.Equal(LogLevel.Debug, options.Loggers["patroni.ha"]);
        Assert.Equal(
            ["log.loggers.x = 'LOUD': must be DEBUG, INFO, WARNING, ERROR or CRITICAL. Using INFO."],
            warnings
        );
    }

    [Fact]
    public void UsesPatroniDefaults()
    {
        var (options, warnings) = Read("name: a");
        Assert.Empty(warnings);
        Assert.True(
            options
                is {
                    IsJson: false,
                    Level: LogLevel.Information,
                    MaxQueueSize: 1000,
                    FileSize: 25_000_000,
                    FileCount: 4
                }
        );
        Assert.True(
            options
                is { Directory: null, Mode: null, DateFormat: null, Format: "%(asctime)s %(levelname)s: %(message)s" }
        );
    }

    [Theory]
    [
        InlineData("log: {format: 5}"),
        InlineData("log: {format: [a]}"),
        InlineData("log: {type: json, format: [{a: 1}]}"),
        InlineData("log: {type: xml}")
    ]
    public void WarnsAndUsesDefault_WhenValueIsInvalid(string yaml)
    {
        var (options, warnings) = Read(yaml);
        Assert.Single(warnings);
        Assert.Equal(LogOptions.DefaultFormat, options.Format);
    }

    private static (LogOptions, IEnumerable<string>) Read(string yaml)
    {
        var root = (JsonObject)Yaml11.Parse(yaml, "test")!;
        return (LogOptions.Read(root), AgentSchema.Local.FindWarnings(root));
    }
}
