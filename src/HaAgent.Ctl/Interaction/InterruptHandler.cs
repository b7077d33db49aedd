namespace HaAgent.Ctl.Interaction;

/// <summary>Turns Ctrl-C into cancellation of the command, except while an editor or a pager is running.</summary>
/// <remarks>
/// The terminal sends SIGINT to the child process too. Editors and pagers handle that signal themselves, so it must not
/// cancel the command.
/// </remarks>
internal sealed class InterruptHandler : IDisposable
{
    private readonly CancellationTokenSource _cancellation = new();
    private volatile bool _isSuspended;

    public CancellationToken Token => _cancellation.Token;

    public void Interrupt()
    {
        if (!_isSuspended)
        {
            _cancellation.Cancel();
        }
    }

    /// <summary>Ignores Ctrl-C until the returned object is disposed.</summary>
    public IDisposable Suspend()
    {
        _isSuspended = true;
        return new Suspension(this);
    }

    public void Dispose() => _cancellation.Dispose();

    private sealed class Suspension(InterruptHandler owner) : IDisposable
    {
        public void Dispose() => owner._isSuspended = false;
    }
}
