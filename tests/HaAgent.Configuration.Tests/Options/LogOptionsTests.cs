using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Yaml;
using Microsoft.Extensions.Logging;

namespace HaAgent.Configuration.Tests.Options;

public class LogOptionsTests
{
    [Fact]
    public void ReadsAllSettings()
    {
        var options = Read(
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
            ["log.loggers.x = 'LOUD': expected DEBUG, INFO, WARNING, ERROR or CRITICAL; INFO is used."],
            options.Notices
        );
    }

    [Fact]
    public void UsesPatroniDefaults()
    {
        var options = Read("name: a");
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
                is {
                    Directory: null,
                    Mode: null,
                    DateFormat: null,
                    Notices: [],
                    Format: "%(asctime)s %(levelname)s: %(message)s"
                }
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
        var options = Read(yaml);
        Assert.Single(options.Notices);
        Assert.Equal(LogOptions.DefaultFormat, options.Format);
    }

    private static LogOptions Read(string yaml) => LogOptions.Read((JsonObject)Yaml11.Parse(yaml, "test")!);
}
