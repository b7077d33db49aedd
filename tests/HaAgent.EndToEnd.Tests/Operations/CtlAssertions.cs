using HaAgent.Model.Formats;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Operations;

internal static class CtlAssertions
{
    /// <summary>Runs haagentctl, and checks its exit code and a part of its output.</summary>
    public static async Task ExpectAsync(
        this CtlProcessRunner ctl,
        string command,
        int exitCode = 0,
        string expected = ""
    )
    {
        var result = await ctl.RunAsync([.. ShellArguments.Split(command)]);
        var output = $"$ haagentctl {command}\n{result.Out}{result.Err}";
        TestContext.Current.TestOutputHelper?.WriteLine(output);
        Assert.True(result.ExitCode == exitCode && output.Contains(expected, StringComparison.Ordinal), output);
    }
}
