using HaAgent.Hosting.Scripts;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Hosting.Tests.Scripts;

public class ScriptEnvironmentTests
{
    [Theory]
    [InlineData("PATRONI_SCRIPT_TEST_PASSWORD", "unset")]
    [InlineData("HAAGENT_SCRIPT_TEST_PASSWORD", "unset")]
    [InlineData("OPERATORS_SCRIPT_TEST_TOKEN", "secret")]
    public async Task InheritsAllVariables_ExceptAgentSettings(string name, string expected)
    {
        using var scripts = new TestScripts();
        Environment.SetEnvironmentVariable(name, "secret");
        try
        {
            await new ScriptRunner(TimeProvider.System, NullLogger.Instance).RunAsync(
                "on_start",
                scripts.WriteLineCommand($"${{{name}:-unset}}"),
                TimeSpan.FromMinutes(1),
                TestContext.Current.CancellationToken
            );
        }
        finally
        {
            Environment.SetEnvironmentVariable(name, null);
        }

        Assert.Equal([expected], scripts.Lines);
    }
}
