using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Handover;

/// <summary>
/// Compares the standbys with the WAL of a stopped primary, and sends them the part that they lack.
/// </summary>
/// <remarks>
/// The standby's agent writes what a WAL receiver would have written, so a late or repeated transfer is harmless.
/// </remarks>
internal static class MissingWal
{
    /// <summary>
    /// How long a release waits for the replay of WAL that was sent, if no standby advances. A poll must fit into this
    /// time even if one member is unreachable.
    /// </summary>
    private static readonly TimeSpan ReplayStallTimeout = Candidates.PollTimeout + TimeSpan.FromSeconds(1);

    private static readonly TimeSpan ReplayPollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// How long after a shutdown the transfer may go on. The whole stop must fit into the time after which a service
    /// manager kills the agent, which is 90 s by default under systemd.
    /// </summary>
    private static readonly TimeSpan ShutdownTransferTime = TimeSpan.FromSeconds(20);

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
    /// Returns the shutdown checkpoint of the leader's primary. Returns null until every process of the server has
    /// exited and the WAL has been read, and if the shutdown was not clean or was caused by fencing.
    /// </summary>
    public static WalPosition? GetShutdownCheckpoint(NodeView view)
    {
        if (view.IsRunning() || view.Directory() is not { WalEnd: not null, WasPrimary: true } directory)
        {
            return null;
        }

        var isClean = directory.State == ControlState.ShutDown && !view.State.Server.WasFenced;
        return isClean && IsCurrentPrimary(view) ? directory.Checkpoint : null;
    }

    /// <summary>Releases the lock, and records a clean stop if there was one and the disk is not faulty.</summary>
    public static Decision.ReleaseLock ReleaseAfterStop(NodeView view, TimeSpan abstainFor, ReasonId reason)
    {
        var checkpoint = view.State.WriteHealth.HasFault ? null : GetShutdownCheckpoint(view);
        return new(checkpoint?.Lsn ?? Lsn.Unknown, abstainFor, reason) { IsCleanStop = checkpoint is not null };
    }

    /// <summary>
    /// Returns whether this node has held the lock ever since its server ran as primary, with the same data.
    /// </summary>
    public static bool IsCurrentPrimary(NodeView view) =>
        view.HoldsLock()
        && view.Settings.Standby is null
        && view.State.Leadership.Origin == LockOrigin.Incumbent
        && view.CanBeStarted()
        && Eligibility.CheckData(view) is null;

    /// <summary>Returns when the server was found stopped.</summary>
    public static Instant GetStopTime(NodeView view) => (view.Postgres.Process as ServerProcess.None)?.Since ?? default;

    /// <summary>
    /// Returns the time from which polls are valid: when the server stopped, or when WAL was sent after that.
    /// </summary>
    public static Instant GetPollStart(NodeView view) =>
        Instant.Max(GetStopTime(view), view.State.Server.WalSentAt ?? default);

    /// <summary>Returns whether an attempt to send WAL has ended since the server stopped.</summary>
    public static bool WasSent(NodeView view) =>
        view.State.Server.WalSentAt is { } sentAt && sentAt >= GetStopTime(view);

    /// <summary>
    /// Returns the candidates that have reported, at or after <paramref name="since"/>, that they are healthy standbys
    /// on the timeline of <paramref name="wal"/>.
    /// </summary>
    public static ImmutableArray<PolledStandby> GetStandbys(NodeView view, CrashedWal wal, Instant since) =>
        GetStandbys(view, Candidates.GetSwitchoverTargets(view), wal.Final.Timeline, since);

    private static ImmutableArray<PolledStandby> GetStandbys(
        NodeView view,
        ImmutableArray<PeerAddress> peers,
        Timeline timeline,
        Instant since
    )
    {
        // A position beyond the end of the local WAL proves that the standby is on another timeline with the same ID.
        var limit = view.Directory()?.WalEnd?.Lsn ?? new Lsn(ulong.MaxValue);
        return
        [
            .. from peer in peers
            where Candidates.IsFresh(view, peer.Name, since)
            let status = Candidates.GetReading(view, peer.Name)?.Response as PeerResponse.Answered
            where status is not null && IsHealthyStandby(status)
            where status.Timeline == timeline && status.Position <= limit && !Candidates.IsDiverged(status)
            select new PolledStandby(peer, status, view.Cluster?.FindMember(peer.Name)?.WalKey),
        ];
    }

    private static bool IsHealthyStandby(PeerResponse.Answered status)
    {
        var cannotLead = status.Tags.NoFailover || status.WatchdogFailed || status.HasWriteFault;
        return status.InRecovery && status.Position.IsKnown && !cannotLead;
    }

    public static bool HasAllWal(PolledStandby standby, CrashedWal wal) => standby.Status.Position >= wal.Final.Lsn;

    /// <summary>Returns whether the standby lacks WAL, and would receive and replay that WAL if it were sent.</summary>
    public static bool CanReceive(PolledStandby standby, WalPosition end) =>
        standby.Status.Position < end.Lsn && standby.WalKey is not null && !standby.Status.ReplayPaused;

    /// <summary>
    /// Returns the end of the stopped server's WAL if the requested candidate, or else any candidate, has all of that
    /// WAL; otherwise unknown.
    /// </summary>
    public static Lsn GetConfirmedLsn(NodeView view)
    {
        if (GetFinalWal(view) is not { } wal)
        {
            return Lsn.Unknown;
        }

        var requested = (view.State.Procedure as Switchover)?.Candidate ?? NodeName.None;
        var isConfirmed = GetStandbys(view, wal, GetStopTime(view))
            .Any(standby => (requested.IsNone || standby.Name == requested) && HasAllWal(standby, wal));
        return isConfirmed ? wal.Final.Lsn : Lsn.Unknown;
    }

    /// <summary>
    /// Decides the next step before the leader lock is released even though commits may be lost. WAL that is not sent
    /// now is lost, so neither the transfer nor the replay has a time limit while it makes progress.
    /// </summary>
    /// <returns>The decision, or null if nothing more can be done and the lock may be released.</returns>
    public static Decision? SendBeforeRelease(NodeView view, ImmutableArray<PeerAddress> peers)
    {
        var isWalEndUnread = view.Directory() is { IsCrashedPrimary: true } directory && directory.WalEnd is null;
        if (isWalEndUnread && IsCurrentPrimary(view))
        {
            return new Decision.Wait(ReasonId.SteppingDown);
        }

        if (GetFinalWal(view) is not { } wal)
        {
            return null;
        }

        var since = GetPollStart(view);
        if (Candidates.PollIfStale(view, peers, since, ReasonId.WriteFaultPollingCandidates) is { } poll)
        {
            return poll;
        }

        var server = view.State.Server;
        var standbys = GetStandbys(view, wal, since);
        if (!WasSent(view) || !server.WasWalTransferUnlimited)
        {
            return Send(wal.Final, standbys, Instant.Never);
        }

        // A standby reports the new position only after it has replayed the WAL that was sent.
        var hasSoleRecipientFailed = server.HasWalTransferFailed && standbys.Length < 2;
        var hasStalled = view.At >= server.StandbyReplay.AdvancedAt + ReplayStallTimeout;
        if (GetConfirmedLsn(view).IsKnown || hasSoleRecipientFailed || hasStalled)
        {
            return null;
        }

        return
            Candidates.AreFresh(view, peers, view.At - ReplayPollInterval) || view.State.Peers.PollingSince is not null
            ? new Decision.Wait(ReasonId.SteppingDown, view.At + ReplayPollInterval)
            : new Decision.PollPeers(peers, Candidates.PollTimeout, ReasonId.WriteFaultPollingCandidates);
    }

    /// <summary>Decides the next step of the one transfer that follows a requested shutdown.</summary>
    /// <param name="end">The end of the last record.</param>
    /// <returns>The decision, or null if the transfer is over or none of the members can receive any WAL.</returns>
    public static Decision? SendAfterShutdown(
        NodeView view,
        ImmutableArray<PeerAddress> peers,
        WalPosition end,
        Instant stoppedAt
    )
    {
        var deadline = stoppedAt + ShutdownTransferTime;
        if (!end.Lsn.IsKnown || view.State.Server.WalSentAt >= stoppedAt || view.At >= deadline)
        {
            return null;
        }

        var polling = new Reason(ReasonId.HandoverPollingCandidates, new Facts { OtherLsn = end.Lsn });
        return Candidates.PollIfStale(view, peers, stoppedAt, polling)
            ?? Send(end, GetStandbys(view, peers, end.Timeline, stoppedAt), deadline);
    }

    /// <summary>Describes the WAL that a release would lose now; null if there is none or it is unknown.</summary>
    public static string? DescribeLoss(NodeView view)
    {
        if (GetFinalWal(view) is not { } wal)
        {
            return null;
        }

        var best = GetStandbys(view, wal, GetStopTime(view)).MaxBy(standby => standby.Status.Position);
        if (best is null)
        {
            return $"the local WAL ends at {wal.Final.Lsn}, and no candidate has reported how much of it has arrived";
        }

        var position = best.Status.Position;
        var missing = wal.Final.Lsn.AheadOf(best.Status.Position);
        return HasAllWal(best, wal)
            ? null
            : $"the most advanced candidate, {best.Name}, lacks {missing} of WAL, from {position} to {wal.Final.Lsn}";
    }

    /// <summary>Decides to send the missing WAL.</summary>
    /// <returns>The decision, or null if none of the standbys can receive any.</returns>
    public static Decision? Send(WalPosition end, IEnumerable<PolledStandby> standbys, Instant deadline)
    {
        ImmutableArray<WalRecipient> recipients =
        [
            .. from standby in standbys
            where CanReceive(standby, end)
            select new WalRecipient(standby.Address, standby.WalKey!, standby.Status.Position),
        ];
        if (recipients.IsEmpty)
        {
            return null;
        }

        var reason = new Reason(ReasonId.SendingMissingWal, new Facts { OtherLsn = end.Lsn });
        return new Decision.StartJob(new JobSpec.SendWal(recipients, end, deadline), reason);
    }
}
