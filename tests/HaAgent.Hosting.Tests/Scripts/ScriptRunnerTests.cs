using HaAgent.Hosting.Scripts;
using HaAgent.Shared.Agents;
using HaAgent.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Hosting.Tests.Scripts;

public sealed class ScriptRunnerTests : IDisposable
{
    private static readonly TimeSpan LongTimeout = TimeSpan.FromDays(1000); // Exceeds the maximum interval of a timer.

    private readonly TestScripts _scripts = new();
    private readonly ScriptRunner _runner = new(new LongTimeoutClock(), NullLogger.Instance);

    private static CancellationToken TestToken => TestContext.Current.CancellationToken;

    public void Dispose() => _scripts.Dispose();

    [Fact]
    public async Task SucceedsOnlyWithExitCodeZero()
    {
        Assert.True(
            (await _runner.RunAsync("script", TestScripts.ShellCommand("true"), LongTimeout, TestToken)).Succeeded
        );
        var failed = await _runner.RunAsync("script", TestScripts.ShellCommand("exit 3"), LongTimeout, TestToken);
        Assert.Equal((false, "exit code 3"), (failed.Succeeded, failed.Detail));
    }

    [Theory]
    [InlineData("/no/such/program", "exit code 127: the script, or a command that it calls, was not found")]
    [InlineData("/etc/passwd", "exit code 126: the script, or a command that it calls, is not executable")]
    [InlineData("/tmp", "exit code 126: the script, or a command that it calls, is not executable")]
    public async Task FailsWithoutException_WhenScriptCannotBeExecuted(string executable, string detail)
    {
        var result = await _runner.RunAsync("script", [executable, "x"], LongTimeout, TestToken);
        Assert.Equal((false, detail), (result.Succeeded, result.Detail));
    }

    /// <summary>The shell between the agent and the script must not alter the arguments.</summary>
    [Fact]
    public async Task PassesArgumentsUnchanged()
    {
        var command = _scripts.WriteLineCommand("$1|$2|$3").AddRange("name", "two words", "", "$HOME 'x' *");
        Assert.True((await _runner.RunAsync("script", command, LongTimeout, TestToken)).Succeeded);
        Assert.Equal(["two words||$HOME 'x' *"], _scripts.Lines);
    }

    [Fact]
    public async Task KillsProcessTree_OnTimeout()
    {
        var command = TestScripts.ShellCommand($"sleep 1000 & {_scripts.WriteLineCommand("$$ $!")[2]}; wait");
        var timeout = TimeSpan.FromSeconds(1);
        var clock = new HeldTimeoutClock(timeout);
        var running = new ScriptRunner(clock, NullLogger.Instance).RunAsync("script", command, timeout, TestToken);
        await Eventually.HoldsAsync(
            "the script has started its child",
            LongTimeoutClock.MinTimeout,
            () => _scripts.Lines.Count > 0,
            TestToken
        );
        await clock.ExpireAsync();
        var result = await running;
        Assert.Equal((false, "it took longer than 1 s and was killed"), (result.Succeeded, result.Detail));
        await AssertAllGoneAsync();
    }

    [Fact]
    public async Task KillsScriptAndAllowsNextRun_WhenCanceled()
    {
        using var cancellation = new CancellationTokenSource();
        var running = _runner.RunAsync("script", _scripts.BlockingCommand("first"), LongTimeout, cancellation.Token);
        await _scripts.WaitForLineAsync("first begins");
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
        _scripts.Unblock("first");
        Assert.True(
            (await _runner.RunAsync("script", _scripts.WriteLineCommand("second"), LongTimeout, TestToken)).Succeeded
        );
        Assert.Equal(["first begins", "second"], _scripts.Lines);
    }

    /// <summary>
    /// A daemon inherits the script's output and keeps it open, so the runner must not wait for the end of the output.
    /// </summary>
    [Fact]
    public async Task Completes_WhenScriptLeavesDaemonRunning()
    {
        var result = await _runner.RunAsync(
            "script",
            TestScripts.ShellCommand($"sleep 1000 & {_scripts.WriteLineCommand("$!")[2]}"),
            TimeSpan.FromSeconds(20),
            TestToken
        );
        Assert.True(result.Succeeded, result.Detail);
        var daemon = Assert.Single(_scripts.Lines);
        Assert.True(Directory.Exists($"/proc/{daemon}"));
        Assert.True(
            (
                await _runner.RunAsync("script", TestScripts.ShellCommand($"kill {daemon}"), LongTimeout, TestToken)
            ).Succeeded
        );
    }

    [Fact]
    public async Task PassesEnvironment_ExceptSystemdVariables()
    {
        Environment.SetEnvironmentVariable("LISTEN_FDNAMES", "for the agent");
        Environment.SetEnvironmentVariable("SITE", "for all processes");
        await _runner.RunAsync(
            "script",
            _scripts.WriteLineCommand("$SITE, ${LISTEN_FDNAMES:-nothing}"),
            LongTimeout,
            TestToken
        );
        Assert.Equal(["for all processes, nothing"], _scripts.Lines);
    }

    private async Task AssertAllGoneAsync()
    {
        foreach (var pid in Assert.Single(_scripts.Lines).Split(' '))
        {
            await TestScripts.WaitForExitAsync(pid);
        }
    }
}
