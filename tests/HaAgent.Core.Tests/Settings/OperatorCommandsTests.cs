using System.Text.Json.Nodes;
using HaAgent.Model.Settings;

namespace HaAgent.Core.Tests.Settings;

public class OperatorCommandsTests
{
    [Fact]
    public void SplitsLikeShellAndPrefersLocalCommands()
    {
        var stored = """{"postgresql":{"callbacks":{"on_stop":"stored","on_start":"stored"}}}""";
        var local = new JsonObject
        {
            ["callbacks"] = new JsonObject { ["on_start"] = "/opt/it 'two words' \"a\\\"b\"", ["on_stop"] = "" },
        };
        var commands = Read(stored, local).Settings.Commands;
        Assert.Equal(["/opt/it", "two words", "a\"b"], commands.GetCallback(CallbackKind.OnStart));
        Assert.Empty(commands.GetCallback(CallbackKind.OnStop));
        Assert.Equal(["stored"], Read(stored, null).Settings.Commands.GetCallback(CallbackKind.OnStop));
    }

    [Theory]
    [InlineData("it 'secret", "the quote ' is not closed")]
    [InlineData("it \0 secret", "NUL")]
    [InlineData("'' secret", "the executable name is empty")]
    public void RejectsMalformedLocalCommandWithoutRevealingIt(string command, string reason)
    {
        var local = new JsonObject { ["callbacks"] = new JsonObject { ["on_role_change"] = command } };
        var refused = Assert.IsType<HaSettingsResult.Rejected>(
            HaSettingsReader.Read(null, new(local, null, HasBootstrap: false))
        );
        Assert.StartsWith(
            "postgresql.callbacks.on_role_change = '(a command)'",
            refused.Problem,
            StringComparison.Ordinal
        );
        Assert.Contains(reason, refused.Problem, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", refused.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public void DisablesOnlyMalformedCommand_InDynamicConfiguration()
    {
        var read = Read(
            """{"pause":true,"postgresql":{"callbacks":{"on_start":"echo it's secret","on_stop":"stored"}}}""",
            null
        );
        Assert.True(read.Settings.Pause);
        Assert.Empty(read.Settings.Commands.GetCallback(CallbackKind.OnStart));
        Assert.Equal(["stored"], read.Settings.Commands.GetCallback(CallbackKind.OnStop));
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
    public void BlocksPromotion_WhenPrePromoteIsMalformed()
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
    public void ReadsScriptTimeout(string given, int? seconds)
    {
        var section = new JsonObject { ["script_timeout"] = JsonNode.Parse(given) };
        var read = HaSettingsReader.Read(null, new(null, null, HasBootstrap: false, section));
        Assert.Equal(seconds, (read as HaSettingsResult.Accepted)?.Settings.ScriptTimeout.TotalSeconds);
        Assert.Equal(
            seconds is null,
            read is HaSettingsResult.Rejected { Problem: var problem }
                && problem.StartsWith("haagent.script_timeout = ", StringComparison.Ordinal)
        );
    }

    private static HaSettingsResult.Accepted Read(string stored, JsonObject? postgresql) =>
        Assert.IsType<HaSettingsResult.Accepted>(
            HaSettingsReader.Read(JsonNode.Parse(stored)!.AsObject(), new(postgresql, null, HasBootstrap: false))
        );
}
