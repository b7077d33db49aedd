using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Shared.Agents;
using Microsoft.Extensions.Logging;

namespace HaAgent.Hosting.Tests.Logging;

/// <summary>Tests <c>log.type: json</c>.</summary>
public class JsonFormatTests
{
    private static readonly string Timestamp =
        $"{FakeClocks.AtLogTime().GetUtcNow().ToLocalTime():yyyy-MM-dd HH:mm:ss},042";

    [Fact]
    public void WritesEventIdAndParametersAsFields() =>
        Assert.Equal(
            $$"""{"asctime": "{{Timestamp}}", "levelname": "INFO", "message": "promoted after 00:00:02.5000000 (rule R50)","""
                + """ "took": 2.5, "rule_id": "R50", "event_id": 2001}""",
            CaptureLine(new() { IsJson = true }, logger =>
                logger.LogInformation(
                    new EventId(2001),
                    "promoted after {Took} (rule {RuleId})",
                    TimeSpan.FromSeconds(2.5),
                    "R50"
                )
            )
        );

    [Fact]
    public void OmitsParameter_WhenItIsTheWholeMessage() =>
        Assert.Equal(
            """{"message": "no action. I am (n1)", "event_id": 1001}""",
            CaptureLine(new() { IsJson = true, Format = "%(message)s" }, logger =>
                logger.LogInformation(new EventId(1001), "{CycleText}", "no action. I am (n1)")
            )
        );

    [Fact]
    public void WritesListedAttributesUnderConfiguredKeys()
    {
        var options = new LogOptions
        {
            IsJson = true,
            Attributes =
            [
                new("message", "text"),
                new("levelno", "levelno"),
                new("event_id", "code"),
                new("rule_id", "rule"),
                new("nonsense", "nonsense"),
            ],
            StaticFields = new JsonObject { ["cluster"] = "batman", ["levelno"] = "fixed" },
        };
        Assert.Equal(
            """{"text": "\u00fc (rule P90)", "levelno": "fixed", "code": 7, "rule": "P90", "nonsense": null, "cluster": "batman"}""",
            CaptureLine(options, logger => logger.LogWarning(new EventId(7), "ü (rule {RuleId})", "P90"))
        );
    }

    [Fact]
    public void KeepsAttribute_WhenParameterHasSameName() =>
        Assert.Equal(
            """{"message": "Robin joins", "name": "HaAgent.Core", "event_id": 0}""",
            CaptureLine(new() { IsJson = true, Format = "%(message)s %(name)s" }, logger =>
                logger.LogInformation("{Name} joins", "Robin")
            )
        );

    [Theory]
    [InlineData(false, "failed", "System.InvalidOperationException: boom")]
    [InlineData(true, "failed, DETAIL: 'boom'", null)]
    public void WritesStackTraceOrExceptionMessage_AsConfigured(bool onlyAtDebug, string message, string? trace)
    {
        var line = JsonNode.Parse(
            CaptureLine(new() { IsJson = true, TracebackAtDebugOnly = onlyAtDebug }, logger =>
                logger.LogError(new InvalidOperationException("boom"), "failed")
            )
        )!;
        Assert.Equal((message, trace), ((string?)line["message"], (string?)line["exc_info"]));
    }

    private static string CaptureLine(LogOptions options, Action<ILogger> write)
    {
        var sink = new BlockableSink();
        using var log = sink.CreateLog(options, FakeClocks.AtLogTime());
        write(log.CreateLogger("HaAgent.Core"));
        Assert.True(log.Close(TimeSpan.FromSeconds(20)));
        return Assert.Single(sink.Lines);
    }
}
