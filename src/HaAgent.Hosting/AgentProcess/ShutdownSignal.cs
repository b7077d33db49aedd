namespace HaAgent.Hosting.AgentProcess;

/// <summary>
/// Delivers a shutdown request. Before the HA loop exists, the request cancels the startup. Once the loop exists, the
/// request goes only to the loop, because the other components must keep working while the loop stops PostgreSQL.
/// Thread-safe.
/// </summary>
internal sealed class ShutdownSignal : IDisposable
{
    private readonly CancellationTokenSource _cancellation = new();
    private readonly Lock _lock = new();
    private Action? _shutDownLoop;
    private bool _isRequested;

    /// <summary>Canceled by a request during startup, or by <see cref="CancelAsync"/>.</summary>
    public CancellationToken Token => _cancellation.Token;

    public void Request()
    {
        Action shutDown;
        lock (_lock)
        {
            _isRequested = true;
            shutDown = _shutDownLoop ?? _cancellation.Cancel;
        }

        shutDown();
    }

    /// <summary>
    /// Sends later requests to the HA loop. If a shutdown was already requested, passes that request on at once.
    /// </summary>
    public void ForwardTo(Action shutDownLoop)
    {
        bool isRequested;
        lock (_lock)
        {
            _shutDownLoop = shutDownLoop;
            isRequested = _isRequested;
        }

        if (isRequested)
        {
            shutDownLoop();
        }
    }

    /// <summary>Cancels <see cref="Token"/>. Call after the HA loop has exited.</summary>
    public Task CancelAsync() => _cancellation.CancelAsync();

    public void Dispose() => _cancellation.Dispose();
}
