using HaAgent.Scripts;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Tests.Scripts;

public class ScriptEnvironmentTests
{
    [Theory]
    [InlineData("PATRONI_SCRIPT_TEST_PASSWORD", "unset")]
    [InlineData("HAAGENT_SCRIPT_TEST_PASSWORD", "unset")]
    [InlineData("OPERATORS_SCRIPT_TEST_TOKEN", "secret")]
    public async Task InheritsAllVariables_ExceptSettingsOfAgent(string name, string expected)
    {
        using var folder = new ScriptFolder();
        Environment.SetEnvironmentVariable(name, "secret");
        try
        {
            await new Script(TimeProvider.System, NullLogger.Instance).RunAsync(
                "on_start",
                folder.Writing($"${{{name}:-unset}}"),
                TimeSpan.FromMinutes(1),
                TestContext.Current.CancellationToken
            );
        }
        finally
        {
            Environment.SetEnvironmentVariable(name, null);
        }

        Assert.Equal([expected], folder.Lines);
    }
}
