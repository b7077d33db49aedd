using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Policy;
using HaAgent.Core.Reasons;
using HaAgent.Core.Server;

namespace HaAgent.Core.Operations;

/// <summary>
/// Compares the standbys with the WAL of a primary that has stopped uncleanly, and sends them the part that they lack.
/// </summary>
/// <remarks>See docs/adr/0039-handover-after-a-crash.md.</remarks>
internal static class MissingWal
{
    /// <summary>A standby that lacks more WAL than this is not sent any.</summary>
    private static readonly ByteCount MaxTransferSize = ByteCount.FromMebibytes(64);

    /// <summary>
    /// Returns the WAL of the leader's primary after an unclean stop. Returns null until every process of the server
    /// has exited and the WAL has been read, and if the data directory might not be the one that the primary ran from.
    /// </summary>
    public static CrashedWal? GetFinalWal(NodeView view)
    {
        if (view.Postgres.Process is not ServerProcess.None || view.Directory() is not { WalEnd: not null } directory)
        {
            return null;
        }

        return IsCurrentPrimary(view) ? directory.CrashedWal : null;
    }

    /// <summary>
    /// Returns whether this node has held the lock ever since its server ran as primary, with the same data.
    /// </summary>
    public static bool IsCurrentPrimary(NodeView view) =>
        view.HoldsLock()
        && view.Settings.Standby is null
        && view.State.Leadership.Origin == Leadership.LockOrigin.Incumbent
        && view.CanBeStarted()
        && Eligibility.CheckData(view) is null;

    /// <summary>Returns when the server was found stopped.</summary>
    public static Instant GetStopTime(NodeView view) => (view.Postgres.Process as ServerProcess.None)?.Since ?? default;

    /// <summary>
    /// Returns the time from which polls are valid: when the server stopped, or when WAL was sent after that.
    /// </summary>
    public static Instant GetPollStart(NodeView view) =>
        Instant.Max(GetStopTime(view), view.State.Server.WalSentAt ?? default);

    public static bool WasSent(NodeView view) => view.State.Server.WalSentAt >= GetStopTime(view);

    /// <summary>
    /// Returns the candidates that have reported, at or after <paramref name="since"/>, that they are healthy standbys
    /// on the timeline of <paramref name="wal"/>.
    /// </summary>
    public static ImmutableArray<PolledStandby> GetStandbys(NodeView view, CrashedWal wal, Instant since)
    {
        // A position beyond the end of the local WAL proves that the standby is on another timeline with the same ID.
        var limit = view.Directory()?.WalEnd?.Lsn ?? new Lsn(ulong.MaxValue);
        return
        [
            .. from peer in Candidates.GetSwitchoverTargets(view)
            where Candidates.IsFresh(view, peer.Name, since)
            let status = Candidates.GetReading(view, peer.Name)?.Response as PeerResponse.Answered
            where status is { InRecovery: true, Position.IsKnown: true, Tags.NoFailover: false, WatchdogFailed: false }
            where !status.HasWriteFault
            where status.Timeline == wal.Final.Timeline && status.Position <= limit && !Eligibility.IsDiverged(status)
            select new PolledStandby(peer, status, view.Cluster?.FindMember(peer.Name)?.WalKey),
        ];
    }

    public static bool HasAllWal(PolledStandby standby, CrashedWal wal) => standby.Status.Position >= wal.Final.Lsn;

    /// <summary>Returns whether the standby lacks WAL, and would receive and replay that WAL if it were sent.</summary>
    public static bool CanReceive(PolledStandby standby, CrashedWal wal) =>
        !HasAllWal(standby, wal)
        && standby is { WalKey: not null, Status.ReplayPaused: false }
        && wal.Final.Lsn.AheadOf(standby.Status.Position) <= MaxTransferSize;

    /// <summary>Decides to send the missing WAL, once for each stop of the server.</summary>
    /// <returns>The decision, or null if WAL was already sent or none of the standbys can receive any.</returns>
    public static Decision? Send(NodeView view, CrashedWal wal, IEnumerable<PolledStandby> standbys, Instant deadline)
    {
        ImmutableArray<WalRecipient> recipients =
        [
            .. from standby in standbys
            where CanReceive(standby, wal)
            select new WalRecipient(standby.Address, standby.WalKey!, standby.Status.Position),
        ];
        if (recipients.IsEmpty || WasSent(view) || view.At >= deadline)
        {
            return null;
        }

        var reason = new Reason(ReasonId.SendingMissingWal, new Facts { OtherLsn = wal.Final.Lsn });
        return new Decision.StartJob(new JobSpec.SendWal(recipients, wal.Final, deadline), reason);
    }
}

/// <summary>A candidate, its response to the last poll, and its <see cref="Cluster.Member.WalKey"/>.</summary>
internal sealed record PolledStandby(PeerAddress Address, PeerResponse.Answered Status, string? WalKey)
{
    public NodeName Name => Address.Name;
}
