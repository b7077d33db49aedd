using System.Text.Json.Nodes;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;

namespace HaAgent.Model.Tests.Settings;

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
        var commands = Read(stored, local).Commands;
        Assert.Equal(["/opt/it", "two words", "a\"b"], commands.GetCallback(CallbackKind.OnStart));
        Assert.Empty(commands.GetCallback(CallbackKind.OnStop));
        Assert.Equal(["stored"], Read(stored, null).Commands.GetCallback(CallbackKind.OnStop));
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
        var settings = Read(
            """{"pause":true,"postgresql":{"callbacks":{"on_start":"echo it's secret","on_stop":"stored"}}}""",
            null
        );
        Assert.True(settings.Pause);
        Assert.Empty(settings.Commands.GetCallback(CallbackKind.OnStart));
        Assert.Equal(["stored"], settings.Commands.GetCallback(CallbackKind.OnStop));
        Assert.Equal(
            "postgresql.callbacks.on_start = '(hidden)': cannot be split into arguments: the quote ' is not closed.",
            Assert.Single(settings.InvalidSettings).Message
        );
    }

    [Fact]
    public void BlocksPromotion_WhenPrePromoteIsMalformed()
    {
        var settings = Read("""{"postgresql":{"pre_promote":"may 'lead","before_stop":"may 'stop"}}""", null);
        Assert.Equal("the invalid postgresql.pre_promote", Assert.Single(settings.Unsupported));
        Assert.Empty(Read("""{"postgresql":{"pre_promote":"may lead"}}""", null).Unsupported);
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

    private static HaSettings Read(string stored, JsonObject? postgresql)
    {
        var config = CheckedConfig.Validate(JsonNode.Parse(stored)!.AsObject());
        var read = HaSettingsReader.Read(config.Document, new(postgresql, null, HasBootstrap: false));
        return config.ApplyTo(Assert.IsType<HaSettingsResult.Accepted>(read).Settings, hasLastGood: false);
    }
}
