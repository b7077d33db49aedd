using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Core.Effects;

/// <summary>
/// Runs the operator's <c>before_stop</c> script before a clean shutdown of PostgreSQL. The shutdown proceeds even if
/// the script fails. Fencing (the forced stop of a primary) never waits for the script.
/// </summary>
internal sealed class BeforeStopScript(IPostgresServer postgres, IOperatorScripts scripts, ISettingsSource settings)
{
    /// <summary>Runs the script, if one is configured. Returns when the script ends or the server exits.</summary>
    /// <exception cref="OperationCanceledException">The token was canceled.</exception>
    public async Task RunAsync(Action<string> setPhase, CancellationToken cancellationToken)
    {
        var (command, timeout) = (settings.Current.Commands.BeforeStop, settings.Current.ScriptTimeout);
        if (command.IsEmpty)
        {
            return;
        }

        // If the server crashes while the script runs, abandon the script so that it does not delay the restart.
        setPhase("before_stop");
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var script = scripts.RunAsync("before_stop", command, timeout, cancellation.Token);
        var serverExit = postgres.WaitForExitAsync(Instant.Never, cancellation.Token);
        await Task.WhenAny(script, serverExit);
        cancellation.Cancel();
        await IgnoreCancellationAsync(script);
        await IgnoreCancellationAsync(serverExit);
        cancellationToken.ThrowIfCancellationRequested();
    }

    private static async Task IgnoreCancellationAsync(Task task)
    {
        try
        {
            await task;
        }
        catch (OperationCanceledException)
        {
            // Expected for the task that did not finish first.
        }
    }
}
