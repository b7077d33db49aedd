using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Runtime.Effects;

/// <summary>Runs a step that prepares a shutdown, and that must not delay the restart of a crashed server.</summary>
internal static class ServerExitRace
{
    /// <summary>Runs the step, and cancels it if the server exits first.</summary>
    /// <returns>The step's result, or the default value if the server has exited.</returns>
    /// <exception cref="OperationCanceledException">The token was canceled.</exception>
    public static async Task<T?> RunAsync<T>(
        IServerLifecycle postgres,
        Func<CancellationToken, Task<T>> runStep,
        CancellationToken cancellationToken
    )
    {
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var step = runStep(cancellation.Token);
        var serverExit = postgres.WaitForExitAsync(Instant.Never, cancellation.Token);
        await Task.WhenAny(step, serverExit);
        cancellation.Cancel();
        var result = await IgnoreCancellationAsync(step);
        await IgnoreCancellationAsync(serverExit);
        cancellationToken.ThrowIfCancellationRequested();
        return result;
    }

    private static async Task<T?> IgnoreCancellationAsync<T>(Task<T> task)
    {
        try
        {
            return await task;
        }
        catch (OperationCanceledException)
        {
            // Expected for the task that did not finish first.
            return default;
        }
    }
}
