using System.Text.Json.Nodes;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Runtime.Effects;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Effects;

public class BeforeStopScriptTests
{
    private static readonly HaSettings SettingsWithScript = HaSettings.Default with
    {
        Commands = OperatorCommands.Read(new JsonObject { ["before_stop"] = "drain" }),
    };

    private readonly FakeStoppingServer _server = new(TimeSpan.FromSeconds(1));
    private readonly RecordingScripts _scripts = new();

    private ShutdownSteps Steps =>
        new(_server, _scripts, new FixedSettings(SettingsWithScript), _server.Clock, (_, _) => { }, (_, _) => { });

    [Fact]
    public async Task RunsBeforeShutdownAndCannotPreventIt()
    {
        var script = new TaskCompletionSource<StepResult>();
        _scripts.OnRun = _ => script.Task;
        var stopping = StopAsync(CancellationToken.None);
        Assert.Equal(["before_stop"], _scripts.Commands);
        Assert.Empty(_server.Signals);
        script.SetResult(StepResult.Failed("exit code 1"));
        Assert.IsType<JobResult.ShutDown>(await stopping);
        Assert.Equal([StopMode.Fast], _server.Signals);
    }

    /// <summary>
    /// Fencing cancels the stop job and signals the server directly, so the canceled job must send no signal.
    /// </summary>
    [Fact]
    public async Task SendsNoSignal_WhenCanceled()
    {
        using var cancellation = new CancellationTokenSource();
        _scripts.OnRun = WaitUntilCanceledAsync;
        var stopping = StopAsync(cancellation.Token);
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => stopping);
        Assert.Empty(_server.Signals);
    }

    [Fact]
    public async Task IsAbandoned_WhenPostgresExits()
    {
        _scripts.OnRun = WaitUntilCanceledAsync;
        var stopping = Steps.StopAsync(new("shutdown"), CancellationToken.None);
        Assert.False(stopping.IsCompleted);
        _server.Exit();
        Assert.IsType<JobResult.Done>(await stopping);
    }

    [Fact]
    public async Task IsSkipped_ForImmediateShutdown()
    {
        await Steps.StopAsync(new("reinitialize", Immediate: true), CancellationToken.None);
        Assert.Empty(_scripts.Commands);
    }

    private Task<JobResult> StopAsync(CancellationToken cancellationToken) =>
        Steps.StopForHandoverAsync(
            new(new("b"), ForShutdown: false, IsManualFailover: false, new(99)),
            cancellationToken
        );

    private static async Task<StepResult> WaitUntilCanceledAsync(CancellationToken cancellationToken)
    {
        await Task.Delay(Timeout.InfiniteTimeSpan, cancellationToken);
        throw new InvalidOperationException("only cancellation can end this wait");
    }
}
