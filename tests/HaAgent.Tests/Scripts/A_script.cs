using HaAgent.Scripts;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Tests.Scripts;

public sealed class A_script : IDisposable
{
    private static readonly TimeSpan Long = TimeSpan.FromDays(1000); // Exceeds the maximum interval of a timer.

    private readonly ScriptFolder _folder = new();
    private readonly Script _script = new(TimeProvider.System, NullLogger.Instance);

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Succeeds_with_exit_code_0_only()
    {
        Assert.True((await _script.RunAsync("script", ScriptFolder.Shell("true"), Long, Stop)).Done);
        var failed = await _script.RunAsync("script", ScriptFolder.Shell("exit 3"), Long, Stop);
        Assert.Equal((false, "exit code 3"), (failed.Done, failed.Detail));
    }

    [Theory]
    [InlineData("/no/such/program", "exit code 127: the script, or a command that it calls, was not found")]
    [InlineData("/etc/passwd", "exit code 126: the script, or a command that it calls, is not executable")]
    [InlineData("/tmp", "exit code 126: the script, or a command that it calls, is not executable")]
    public async Task That_cannot_be_executed_is_a_failure_and_no_exception(string program, string detail)
    {
        var result = await _script.RunAsync("script", [program, "x"], Long, Stop);
        Assert.Equal((false, detail), (result.Done, result.Detail));
    }

    /// <summary>The shell between the agent and the script must not alter the arguments.</summary>
    [Fact]
    public async Task Gets_its_words_as_they_are()
    {
        var words = _folder.Writing("$1|$2|$3").AddRange("name", "two words", "", "$HOME 'x' *");
        Assert.True((await _script.RunAsync("script", words, Long, Stop)).Done);
        Assert.Equal(["two words||$HOME 'x' *"], _folder.Lines);
    }

    [Fact]
    public async Task Is_killed_with_its_children_when_it_takes_too_long()
    {
        var pids = ScriptFolder.Shell($"sleep 1000 & {_folder.Writing("$$ $!")[2]}; wait");
        var result = await _script.RunAsync("script", pids, TimeSpan.FromSeconds(1), Stop);
        Assert.Equal((false, "it took longer than 1 s and was killed"), (result.Done, result.Detail));
        await AssertAllGoneAsync();
    }

    [Fact]
    public async Task That_is_called_off_is_killed_and_can_be_run_again()
    {
        using var off = new CancellationTokenSource();
        var running = _script.RunAsync("script", _folder.Gated("first"), Long, off.Token);
        await _folder.HasAsync("first begins");
        await off.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
        _folder.Open("first");
        Assert.True((await _script.RunAsync("script", _folder.Writing("second"), Long, Stop)).Done);
        Assert.Equal(["first begins", "second"], _folder.Lines);
    }

    /// <summary>A daemon inherits the script's output and keeps it open for as long as it runs.</summary>
    [Fact]
    public async Task Has_ended_though_a_daemon_of_its_lives_on()
    {
        var result = await _script.RunAsync(
            "script",
            ScriptFolder.Shell($"sleep 1000 & {_folder.Writing("$!")[2]}"),
            TimeSpan.FromSeconds(20),
            Stop
        );
        Assert.True(result.Done, result.Detail);
        var daemon = Assert.Single(_folder.Lines);
        Assert.True(Directory.Exists($"/proc/{daemon}"));
        Assert.True((await _script.RunAsync("script", ScriptFolder.Shell($"kill {daemon}"), Long, Stop)).Done);
    }

    [Fact]
    public async Task Knows_what_the_agent_knows_except_what_the_service_manager_told_it()
    {
        Environment.SetEnvironmentVariable("LISTEN_FDNAMES", "for the agent");
        Environment.SetEnvironmentVariable("SITE", "for all processes");
        await _script.RunAsync("script", _folder.Writing("$SITE, ${LISTEN_FDNAMES:-nothing}"), Long, Stop);
        Assert.Equal(["for all processes, nothing"], _folder.Lines);
    }

    private async Task AssertAllGoneAsync()
    {
        foreach (var pid in Assert.Single(_folder.Lines).Split(' '))
        {
            await ScriptFolder.IsGoneAsync(pid);
        }
    }
}
