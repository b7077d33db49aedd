using System.Text.Json.Nodes;
using HaAgent.Core.Effects;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Core.Tests.Loop;

namespace HaAgent.Core.Tests.Jobs;

public class A_before_stop_script
{
    private static readonly HaSettings Drained = HaSettings.Default with
    {
        Commands = OperatorCommands.Read(new JsonObject { ["before_stop"] = "drain" }, null, []),
    };

    private readonly StoppingServer _server = new(TimeSpan.FromSeconds(1));
    private readonly ScriptsThatListen _scripts = new();

    private JobSteps Steps => new(_server, new BeforeStop(_server, _scripts, new FixedSettings(Drained)), _server);

    [Fact]
    public async Task Has_ended_when_PostgreSQL_is_told_to_stop_and_cannot_forbid_it()
    {
        var script = new TaskCompletionSource<StepResult>();
        _scripts.Answer = _ => script.Task;
        var stopping = StopAsync(CancellationToken.None);
        Assert.Equal(["before_stop"], _scripts.Run);
        Assert.Empty(_server.Signals);
        script.SetResult(StepResult.Failed("exit code 1"));
        Assert.IsType<JobResult.Down>(await stopping);
        Assert.Equal([StopMode.Fast], _server.Signals);
    }

    /// <summary>A fence cancels the job and signals the server itself.</summary>
    [Fact]
    public async Task That_is_called_off_lets_the_job_stop_nothing()
    {
        using var off = new CancellationTokenSource();
        _scripts.Answer = UntilCalledOff;
        var stopping = StopAsync(off.Token);
        await off.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => stopping);
        Assert.Empty(_server.Signals);
    }

    [Fact]
    public async Task Is_not_waited_for_when_PostgreSQL_has_ended_by_itself()
    {
        _scripts.Answer = UntilCalledOff;
        var stopping = Steps.StopAsync(new("shutdown"), _ => { }, CancellationToken.None);
        Assert.False(stopping.IsCompleted);
        _server.EndByItself();
        Assert.IsType<JobResult.Done>(await stopping);
    }

    [Fact]
    public async Task Is_not_asked_where_the_server_is_ended_at_once()
    {
        await Steps.StopAsync(new("reinitialize", AtOnce: true), _ => { }, CancellationToken.None);
        Assert.Empty(_scripts.Run);
    }

    private Task<JobResult> StopAsync(CancellationToken cancelled) =>
        Steps.StopForHandOverAsync(
            new(new("b"), ForShutdown: false, Manual: false, new(99)),
            _ => { },
            (_, _) => { },
            cancelled
        );

    private static async Task<StepResult> UntilCalledOff(CancellationToken calledOff)
    {
        await Task.Delay(Timeout.InfiniteTimeSpan, calledOff);
        throw new InvalidOperationException("only cancellation can end this wait");
    }
}
