namespace HaAgent.Ctl;

/// <summary>Turns Ctrl-C into cancellation of the command, except while an editor or a pager is running.</summary>
/// <remarks>The terminal sends SIGINT to the child process too, and editors and pagers handle it themselves.</remarks>
internal sealed class Interrupts : IDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private volatile bool _lent;

    public CancellationToken Stop => _stop.Token;

    public void Interrupt()
    {
        if (!_lent)
        {
            _stop.Cancel();
        }
    }

    /// <summary>Ignores Ctrl-C until the result is disposed.</summary>
    public IDisposable Lend()
    {
        _lent = true;
        return new Loan(this);
    }

    public void Dispose() => _stop.Dispose();

    private sealed class Loan(Interrupts lender) : IDisposable
    {
        public void Dispose() => lender._lent = false;
    }
}
