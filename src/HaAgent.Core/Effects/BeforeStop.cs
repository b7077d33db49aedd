using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Core.Effects;

/// <summary>
/// Runs the operator's <c>before_stop</c> script before a clean shutdown. The shutdown proceeds whatever the result,
/// and fencing never waits for the script.
/// </summary>
internal sealed class BeforeStop(IPostgresServer postgres, IOperatorScripts scripts, ISettingsSource settings)
{
    /// <summary>Runs the script until it ends or the server exits.</summary>
    /// <exception cref="OperationCanceledException">The token was canceled.</exception>
    public async Task RunAsync(Action<string> phase, CancellationToken cancelled)
    {
        var (command, limit) = (settings.Current.Commands.BeforeStop, settings.Current.ScriptTimeout);
        if (command.IsEmpty)
        {
            return;
        }

        // If the server crashes meanwhile, abandon the script, so that it does not delay the restart.
        phase("before_stop");
        using var over = CancellationTokenSource.CreateLinkedTokenSource(cancelled);
        var script = scripts.RunAsync("before_stop", command, limit, over.Token);
        var gone = postgres.WaitForExitAsync(Instant.Never, over.Token);
        await Task.WhenAny(script, gone);
        over.Cancel();
        await EndAsync(script);
        await EndAsync(gone);
        cancelled.ThrowIfCancellationRequested();
    }

    private static async Task EndAsync(Task task)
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
