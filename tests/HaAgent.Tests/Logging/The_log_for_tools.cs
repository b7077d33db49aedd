using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Logging;
using HaAgent.Tests.Given;
using Microsoft.Extensions.Logging;

namespace HaAgent.Tests.Logging;

/// <summary>Tests <c>log.type: json</c>.</summary>
public class The_log_for_tools
{
    private static readonly string At = $"{new FixedClock().GetUtcNow().ToLocalTime():yyyy-MM-dd HH:mm:ss},042";

    [Fact]
    public void Has_the_event_and_the_values_behind_its_sentence_in_fields_of_their_own() =>
        Assert.Equal(
            $$"""{"asctime": "{{At}}", "levelname": "INFO", "message": "promoted after 00:00:02.5000000 (rule R50)","""
                + """ "took": 2.5, "rule_id": "R50", "event_id": 2001}""",
            Written(new() { IsJson = true }, logger =>
                logger.LogInformation(
                    new EventId(2001),
                    "promoted after {Took} (rule {RuleId})",
                    TimeSpan.FromSeconds(2.5),
                    "R50"
                )
            )
        );

    [Fact]
    public void Does_not_repeat_a_sentence_that_is_one_value_as_a_whole() =>
        Assert.Equal(
            """{"message": "no action. I am (n1)", "event_id": 1001}""",
            Written(new() { IsJson = true, Format = "%(message)s" }, logger =>
                logger.LogInformation(new EventId(1001), "{CycleText}", "no action. I am (n1)")
            )
        );

    [Fact]
    public void Takes_the_attributes_that_are_listed_under_the_keys_that_are_wished()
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
            Written(options, logger => logger.LogWarning(new EventId(7), "ü (rule {RuleId})", "P90"))
        );
    }

    [Fact]
    public void Lets_no_value_take_the_place_of_an_attribute() =>
        Assert.Equal(
            """{"message": "Robin joins", "name": "HaAgent.Core", "event_id": 0}""",
            Written(new() { IsJson = true, Format = "%(message)s %(name)s" }, logger =>
                logger.LogInformation("{Name} joins", "Robin")
            )
        );

    [Theory]
    [InlineData(false, "failed", "System.InvalidOperationException: boom")]
    [InlineData(true, "failed, DETAIL: 'boom'", null)]
    public void Has_the_trace_or_only_the_text_of_an_exception(bool onlyAtDebug, string message, string? trace)
    {
        var line = JsonNode.Parse(
            Written(new() { IsJson = true, TracebackAtDebugOnly = onlyAtDebug }, logger =>
                logger.LogError(new InvalidOperationException("boom"), "failed")
            )
        )!;
        Assert.Equal((message, trace), ((string?)line["message"], (string?)line["exc_info"]));
    }

    private static string Written(LogOptions options, Action<ILogger> write)
    {
        var sink = new SinkWithAGate();
        using var log = sink.Log(options, new FixedClock());
        write(log.CreateLogger("HaAgent.Core"));
        Assert.True(log.Close(TimeSpan.FromSeconds(20)));
        return Assert.Single(sink.Lines);
    }
}
