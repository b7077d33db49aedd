using HaAgent.Core.Node;
using HaAgent.Core.State.Sync;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;

namespace HaAgent.Core.Rules.Sync;

/// <summary>
/// Finds the WAL senders of a synchronous primary that may be frozen. A frozen WAL sender does not reload the
/// configuration, does not enforce <c>wal_sender_timeout</c>, and ignores SIGTERM.
/// </summary>
/// <remarks>See docs/adr/0041-promotion-deadline-and-frozen-wal-senders.md.</remarks>
internal static class FrozenWalSenders
{
    /// <summary>The time to notice a stall and to remove the standby, including an election in the DCS.</summary>
    private static readonly TimeSpan RemovalTime = TimeSpan.FromSeconds(3.5);

    /// <summary>The time that a resumed WAL sender has to advance.</summary>
    private static readonly TimeSpan ResumptionTime = TimeSpan.FromSeconds(1.5);

    /// <summary>With a short <c>loop_wait</c>, one slow <c>fsync</c> must not make commits asynchronous.</summary>
    private static readonly TimeSpan MinDisconnectTimeout = TimeSpan.FromSeconds(3.5);

    /// <summary>Returns the WAL senders that should be resumed if a signal has stopped them.</summary>
    public static IEnumerable<WalSender> GetStalled(NodeView view)
    {
        if (!view.Settings.Sync.IsOn || !view.HasValidAuthority())
        {
            return [];
        }

        // Resume a WAL sender before its standby counts as disconnected.
        var timeout = GetDisconnectTimeout(view.Settings) - ResumptionTime;
        return GetStalledFor(view, timeout < WalSenderProgress.StallTimeout ? timeout : WalSenderProgress.StallTimeout);
    }

    /// <summary>Returns whether a standby no longer counts as connected, because its WAL sender has stalled.</summary>
    public static bool IsDisconnected(NodeView view, string name) =>
        view.Settings.Sync.IsOn
        && view.Sql() is { } sql
        && StandbyTrust.GetSenders(sql, name) is { IsEmpty: false } senders
        && senders.All(sender => view.State.WalSenders.HasBeenBehindFor(sender, GetDisconnectTimeout(view.Settings)));

    /// <summary>
    /// Returns a stalled WAL sender that still has a synchronous priority, although <c>synchronous_standby_names</c> no
    /// longer lists its standby. Returns null if there is none.
    /// </summary>
    public static WalSender? FindWithStalePriority(NodeView view)
    {
        var progress = view.State.Replication;
        return GetStalledFor(view, WalSenderProgress.StallTimeout)
            .FirstOrDefault(sender =>
                progress.IsReloadComplete
                && sender is { CanAcknowledge: true, SyncPriority: > 0 }
                && !progress.ParsedNames.Names.Contains(sender.ApplicationName, StringComparer.OrdinalIgnoreCase)
            );
    }

    /// <summary>
    /// In mode <c>on</c>, commits wait for up to one <c>loop_wait</c>, as after a closed connection. Quorum mode
    /// waits for <c>ttl</c>, after which the member key of a lost host expires.
    /// </summary>
    private static TimeSpan GetDisconnectTimeout(HaSettings settings)
    {
        if (settings.Sync.Mode == SyncMode.Quorum)
        {
            return settings.Ttl > WalSenderProgress.StallTimeout ? settings.Ttl : WalSenderProgress.StallTimeout;
        }

        var timeout = settings.LoopWait - RemovalTime;
        return timeout > MinDisconnectTimeout ? timeout : MinDisconnectTimeout;
    }

    private static IEnumerable<WalSender> GetStalledFor(NodeView view, TimeSpan duration) =>
        (view.Sql()?.WalSenders ?? []).Where(sender => view.State.WalSenders.HasStalledFor(sender, duration));
}
