namespace HaAgent.Systemd;

/// <summary>
/// Sends keepalives to the systemd watchdog as long as both the HA loop and the thread pool are working. Not
/// thread-safe.
/// </summary>
/// <param name="queue">Queues an action to the thread pool.</param>
/// <remarks>
/// The HA loop fences in time even without the thread pool. But an agent whose pool stays starved cannot reach the DCS,
/// so systemd must restart it.
/// </remarks>
internal sealed class SignOfLife(SdNotify systemd, TimeProvider clock, Action<Action> queue)
{
    /// <summary>The pool is considered starved if a queued probe has not run within this time.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private long _askedAt;

    public SignOfLife(SdNotify systemd, TimeProvider clock)
        : this(systemd, clock, static work =>
            ThreadPool.UnsafeQueueUserWorkItem(static todo => todo(), work, preferLocal: false)
        ) { }

    public void LoopHasTurned()
    {
        var asked = Volatile.Read(ref _askedAt);
        if (asked != 0 && clock.GetElapsedTime(asked) > Patience)
        {
            return;
        }

        if (asked == 0)
        {
            Volatile.Write(ref _askedAt, clock.GetTimestamp());
            queue(() => Volatile.Write(ref _askedAt, 0));
        }

        systemd.Watchdog();
    }
}
