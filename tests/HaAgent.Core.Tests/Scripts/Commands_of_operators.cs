using System.Text.Json.Nodes;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Tests.Scripts;

public class Commands_of_operators
{
    [Fact]
    public void Are_split_as_a_shell_would_and_the_local_ones_replace_the_stored()
    {
        var stored = """{"postgresql":{"callbacks":{"on_stop":"stored","on_start":"stored"}}}""";
        var local = new JsonObject
        {
            ["callbacks"] = new JsonObject { ["on_start"] = "/opt/it 'two words' \"a\\\"b\"", ["on_stop"] = "" },
        };
        var commands = Read(stored, local).Settings.Commands;
        Assert.Equal(["/opt/it", "two words", "a\"b"], commands.Of(CallbackKind.OnStart));
        Assert.Empty(commands.Of(CallbackKind.OnStop));
        Assert.Equal(["stored"], Read(stored, null).Settings.Commands.Of(CallbackKind.OnStop));
    }

    [Theory]
    [InlineData("it 'secret", "the quote ' is not closed")]
    [InlineData("it \0 secret", "NUL")]
    [InlineData("'' secret", "the program has no name")]
    public void Are_refused_when_they_cannot_be_run_and_not_shown(string command, string why)
    {
        var local = new JsonObject { ["callbacks"] = new JsonObject { ["on_role_change"] = command } };
        var refused = Assert.IsType<HaSettingsReading.Rejected>(
            HaSettingsReader.Read(null, new(local, null, HasBootstrap: false))
        );
        Assert.StartsWith(
            "postgresql.callbacks.on_role_change = '(a command)'",
            refused.Problem,
            StringComparison.Ordinal
        );
        Assert.Contains(why, refused.Problem, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", refused.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public void That_are_misquoted_in_the_stored_document_cost_themselves_and_no_pause()
    {
        var read = Read(
            """{"pause":true,"postgresql":{"callbacks":{"on_start":"echo it's secret","on_stop":"stored"}}}""",
            null
        );
        Assert.True(read.Settings.Pause);
        Assert.Empty(read.Settings.Commands.Of(CallbackKind.OnStart));
        Assert.Equal(["stored"], read.Settings.Commands.Of(CallbackKind.OnStop));
        var notice = Assert.Single(read.Notices);
        Assert.StartsWith(
            "postgresql.callbacks.on_start = '(a command)': cannot be split into arguments: "
                + "the quote ' is not closed. The command will not run",
            notice,
            StringComparison.Ordinal
        );
        Assert.DoesNotContain("secret", notice, StringComparison.Ordinal);
    }

    [Fact]
    public void That_should_be_asked_before_a_promotion_and_cannot_be_hold_it_back()
    {
        var settings = Read("""{"postgresql":{"pre_promote":"may 'lead","before_stop":"may 'stop"}}""", null).Settings;
        Assert.Equal(
            ("postgresql.pre_promote", true),
            (Assert.Single(settings.Unsupported).Name, settings.Unsupported[0].EndangersCommits)
        );
        Assert.Empty(Read("""{"postgresql":{"pre_promote":"may lead"}}""", null).Settings.Unsupported);
    }

    [Theory]
    [InlineData("90", 90)]
    [InlineData("\"2min\"", 120)]
    [InlineData("0", null)]
    [InlineData("99999999", null)]
    [InlineData("\"soon\"", null)]
    public void Have_as_long_as_the_operator_says(string given, int? seconds)
    {
        var own = new JsonObject { ["script_timeout"] = JsonNode.Parse(given) };
        var read = HaSettingsReader.Read(null, new(null, null, HasBootstrap: false, own));
        Assert.Equal(seconds, (read as HaSettingsReading.Accepted)?.Settings.ScriptTimeout.TotalSeconds);
        Assert.Equal(
            seconds is null,
            read is HaSettingsReading.Rejected { Problem: var problem }
                && problem.StartsWith("haagent.script_timeout = ", StringComparison.Ordinal)
        );
    }

    private static HaSettingsReading.Accepted Read(string stored, JsonObject? postgresql) =>
        Assert.IsType<HaSettingsReading.Accepted>(
            HaSettingsReader.Read(JsonNode.Parse(stored)!.AsObject(), new(postgresql, null, HasBootstrap: false))
        );
}
