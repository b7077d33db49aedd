using HaAgent.Build.Common;
using HaAgent.Build.Processes;

namespace HaAgent.Architecture.Tests.Build;

public class ProcessScopeTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("cd /; setsid sleep 600 &")] // only its environment identifies the daemon
    [InlineData("cd \"$HAAGENT_TEST_ROOT\"; env -i setsid sleep 600 &")] // only its working directory does
    public async Task ReportsAndKillsADaemon(string script)
    {
        // During exec, a process has neither an environment nor a command line.
        const string WaitForDaemon = " until grep -q '(sleep) S' /proc/$!/stat; do sleep 0.01; done";
        var scope = new ProcessScope();
        await using (scope)
        {
            await scope.RunQuietlyAsync(new Invocation("sh", ["-c", script + WaitForDaemon]), Cancellation);

            var leftovers = await scope.FindLeakedProcessesAsync();
            Assert.Contains(leftovers, line => line.EndsWith(" sleep 600", StringComparison.Ordinal));
        }

        Assert.Empty(await scope.FindLeakedProcessesAsync());
    }

    [Fact]
    public async Task StopsAProgram_WhenItTimesOut()
    {
        await using var scope = new ProcessScope();
        var invocation = new Invocation("sleep", ["600"]) { Timeout = TimeSpan.FromMilliseconds(100) };

        Assert.Equal(ProcessScope.TimedOut, await scope.RunAsync(invocation, Cancellation));
        Assert.Empty(await scope.FindLeakedProcessesAsync());
    }

    [Fact]
    public async Task ShowsTheOutputOfAFailedProgram()
    {
        await using var scope = new ProcessScope();
        var invocation = new Invocation("sh", ["-c", "echo \"$0\" >&2; exit 3", "it's one argument"]);

        var error = await Assert.ThrowsAsync<BuildException>(() => scope.RunQuietlyAsync(invocation, Cancellation));

        Assert.EndsWith("exit code 3:\nit's one argument", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task StartsAProgramWithNoSignalIgnored()
    {
        await using var scope = new ProcessScope();

        var output = await scope.RunQuietlyAsync(new Invocation("grep", ["SigIgn", "/proc/self/status"]), Cancellation);

        Assert.Equal("SigIgn:\t0000000000000000\n", output);
    }

    [Fact]
    public void ParsesAMountPointWithASpace() =>
        Assert.Equal(
            new Mount("/tmp/a b", AllowsExecution: false),
            Mount.Parse(@"tmpfs /tmp/a\040b tmpfs rw,noexec,size=1k 0 0")
        );
}
