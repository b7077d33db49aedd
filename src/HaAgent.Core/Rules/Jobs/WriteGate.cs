using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.EarlyTakeover;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Requests;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using static HaAgent.Core.Decisions.Decision;

namespace HaAgent.Core.Rules.Jobs;

/// <summary>
/// The write gate: the checks before every promotion and every start as primary. They verify that the local data is not
/// outdated and that no other member is a primary. A node that fails them releases the leader lock.
/// </summary>
/// <remarks>See docs/develop/adr/0027-write-gate.md.</remarks>
internal static class WriteGate
{
    /// <summary>
    /// The timeout for polling the members. It is short because the responses are only additional evidence, and clients
    /// are waiting for a primary. The normal poll timeout applies instead if the leader key already had this node's
    /// name (<see cref="LockOrigin.Inherited"/>).
    /// </summary>
    private static readonly TimeSpan ShortPollTimeout = TimeSpan.FromMilliseconds(100);

    /// <summary>Checks a stopped server whose node holds the lock.</summary>
    /// <returns>Null if the server may start as primary; otherwise what to do instead.</returns>
    public static Decision? CheckBeforeStart(NodeView view)
    {
        if (view.Directory()?.WalEnd is not { } end)
        {
            return new Wait(ReasonId.ReadingWalEnd);
        }

        var stoppedAt = (view.Postgres.Process as ServerProcess.None)?.Since ?? default;
        var precedingStep = BootWait.CheckLockHolder(view)
            ?? ReleaseLockIfIneligible(view, Eligibility.CheckData(view) ?? CheckDcsRollback(view))
            ?? (IsPlannedRestart(view, stoppedAt) ? null : PollMembers(view, since: stoppedAt))
            ?? CheckOtherWriters(view)
            ?? ReleaseLockIfIneligible(view, CheckTimeline(view) ?? CheckMemberPositions(view, end));
        return precedingStep ?? StartAsStandbyIfUnproven(view, end);
    }

    /// <summary>
    /// Checks a restored backup whose node holds the lock. Its recovery can take hours, and the other members must not
    /// wait for a server that cannot be promoted afterwards.
    /// </summary>
    /// <returns>Null if the server may start as a standby under the lock; otherwise what to do instead.</returns>
    public static Decision? CheckRestoredBackup(NodeView view)
    {
        if (IsManualFailover(view))
        {
            return null;
        }

        return view.Directory()?.WalEnd is null
            ? new Wait(ReasonId.ReadingWalEnd)
            : ReleaseLockIfIneligible(view, Eligibility.CheckData(view));
    }

    /// <summary>Checks a replica whose node holds the lock.</summary>
    /// <returns>Null if the server may be promoted; otherwise what to do instead.</returns>
    public static Decision? CheckBeforePromotion(NodeView view)
    {
        if (BootWait.CheckLockHolder(view) is { } bootWait)
        {
            return bootWait;
        }

        if (IsManualFailover(view))
        {
            return PollMembers(view, since: default) ?? CheckOtherWriters(view);
        }

        if (GetWriterCheck(view) != WriterCheck.Election)
        {
            // The election or the previous leader has just compared this node with the other members, so no further
            // poll is needed.
            return ReleaseLockIfIneligible(view, Eligibility.CheckData(view)) ?? CheckOtherWriters(view);
        }

        return ReleaseLockIfIneligible(view, Eligibility.CheckData(view) ?? CheckDcsRollback(view))
            ?? PollMembers(view, since: default)
            ?? CheckOtherWriters(view)
            ?? ReleaseLockIfIneligible(view, CheckUnelectedReplica(view));
    }

    /// <summary>Checks that a replica has replayed the WAL with which it was elected.</summary>
    /// <returns>Null if it has; otherwise the decision to replay that WAL.</returns>
    /// <remarks>
    /// A promotion replays the remaining WAL too, but takes the first damaged record for its end, and cannot be undone.
    /// </remarks>
    public static Decision? CheckReplay(NodeView view)
    {
        var sql = view.Sql()!; // A server counts as a replica only if it has responded.
        var target = GetReplayTarget(view, sql);
        if (sql.HasReplayedTo(target))
        {
            return null;
        }

        var facts = new Facts { LocalLsn = sql.Replayed, OtherLsn = target };
        return new StartJob(
            new JobSpec.ReplayWal(new WalPosition(sql.Timeline, target)),
            new Reason(ReasonId.ReplayingBeforePromotion, facts)
        );
    }

    private static Decision? CheckOtherWriters(NodeView view)
    {
        var previous = view.Cluster?.Sync.Leader == view.Self ? view.Cluster?.DeposedLeader : view.Cluster?.Sync.Leader;
        var other = OtherWriters.FindObstacle(view, GetWriterCheck(view), previous);
        return other is { NeedsPoll: true }
            ? Candidates.PollOthers(view)
            : ReleaseLockIfIneligible(view, other?.ToReason(view.At));
    }

    private static WriterCheck GetWriterCheck(NodeView view) =>
        view.State.Leadership.Origin switch
        {
            _ when EarlyTakeoverPolicy.HasTakenOver(view) => WriterCheck.EarlyTakeover,
            LockOrigin.Inherited or LockOrigin.EarlyTakeover => ElectionRules.GetWriterCheck(view),
            _ => WriterCheck.Elected,
        };

    private static Lsn GetReplayTarget(NodeView view, SqlReading.Answered sql)
    {
        if (view.State.Promotion.ReplayTarget is { IsKnown: true } target)
        {
            return target;
        }

        // An operator accepts only the loss that the agent had reported before the failover.
        if (IsManualFailover(view))
        {
            return view.State.Data.Damage?.Lsn ?? sql.Position;
        }

        // A server that has just started reports only as much WAL as it has replayed so far.
        var recorded = view.State.Data.Record.HighestPosition;
        return recorded.Timeline < sql.Timeline ? sql.Position : Lsn.Max(sql.Position, recorded.Lsn);
    }

    private static bool IsManualFailover(NodeView view) =>
        Eligibility.IsManualFailoverCandidate(view)
        || view.State.Leadership.Origin is LockOrigin.ManualFailover or LockOrigin.ForcedFailover;

    /// <summary>
    /// Returns whether the primary has just shut down cleanly for a restart. No other member can then have more WAL
    /// than this server, because the shutdown checkpoint follows all WAL that the primary sent.
    /// </summary>
    private static bool IsPlannedRestart(NodeView view, Instant stoppedAt)
    {
        var isRestart = view.State.Procedure is Restart { AsPrimary: true, Pid: not 0 } && !view.IsPaused();
        var hasJustShutDown =
            view.Directory() is { State: ControlState.ShutDown } && view.At < stoppedAt + Candidates.MaxResponseAge;
        return isRestart && hasJustShutDown && view.State.Leadership.Origin == LockOrigin.Incumbent;
    }

    private static ReleaseLock? ReleaseLockIfIneligible(NodeView view, Reason? ineligibility)
    {
        if (ineligibility is not { } reason)
        {
            return null;
        }

        var abstainFor = reason.Id switch
        {
            // The other primary is fenced as soon as its agent sees that this node holds the lock. Give that server
            // time to restart as a replica and join the election.
            ReasonId.PeerIsPrimary or ReasonId.PrimaryStillAlive => view.Settings.Ttl,

            // Do not abstain: nothing is wrong with this node, and the election already waits after a DCS rollback.
            ReasonId.LockFromRollback => TimeSpan.Zero,
            _ => view.Settings.LoopWait,
        };
        return new ReleaseLock(FinalPosition: Lsn.Unknown, abstainFor, reason);
    }

    private static Decision? PollMembers(NodeView view, Instant since)
    {
        var members = GetOtherMembers(view);
        if (Candidates.AreFresh(view, members, since))
        {
            return null;
        }

        var timeout = view.State.Leadership.Origin == LockOrigin.Inherited ? Candidates.PollTimeout : ShortPollTimeout;
        return view.State.Peers.PollingSince is null
            ? new PollPeers(members, timeout, ReasonId.WriteGatePollingMembers)
            : new Wait(ReasonId.WriteGatePollingMembers, Candidates.GetNextCheckTime(view));
    }

    /// <summary>
    /// Returns the members to poll. Members with <c>nofailover</c> are included: they cannot lead, but they may have
    /// WAL that this node lacks.
    /// </summary>
    private static ImmutableArray<PeerAddress> GetOtherMembers(NodeView view) =>
        [
            .. from member in (view.Cluster ?? view.State.Dcs.Last)?.Members ?? []
            where member.Name != view.Self && member.ApiUrl is not null
            select new PeerAddress(member.Name, member.ApiUrl!),
        ];

    private static Reason? CheckDcsRollback(NodeView view) =>
        view.State.Leadership.Origin == LockOrigin.Inherited && view.IsDcsRollbackSuspected()
            ? ReasonId.LockFromRollback
            : null;

    /// <summary>
    /// Checks that the cluster has no newer timeline. A start as primary continues the local timeline, which is wrong
    /// if another member has been promoted in the meantime, or has taken over and is about to be promoted.
    /// </summary>
    private static Reason? CheckTimeline(NodeView view) =>
        EarlyTakeoverPolicy.CheckDeposed(view)
        ?? Eligibility.CheckTimeline(
            view.GetDirectoryTimeline(),
            Timeline.Max(RememberedTimelines.GetNewest(view), view.Cluster?.HistoryTimeline ?? default)
        );

    /// <summary>
    /// Checks that no other member has more WAL. For a stopped server, only members on the same timeline are compared.
    /// For a running replica, all members are compared except those on a branch that the cluster has abandoned. Members
    /// that have diverged are ignored in both cases.
    /// </summary>
    private static Reason? CheckMemberPositions(NodeView view, WalPosition local)
    {
        foreach (var (name, response) in Candidates.GetFreshResponses(view))
        {
            var isComparable = view.IsRunning()
                ? !AbandonedBranch.Contains(view, name, response.Timeline, response.Position)
                : response.Timeline == local.Timeline;
            var isAhead = local.Lsn.IsKnown && response.Position > local.Lsn;
            if (isComparable && isAhead && !Candidates.IsDiverged(response))
            {
                var facts = new Facts
                {
                    Node = name,
                    LocalLsn = local.Lsn,
                    OtherLsn = response.Position,
                };
                return new Reason(ReasonId.PeerHasMoreWal, facts);
            }
        }

        return null;
    }

    /// <summary>
    /// Checks a replica that got the lock without an election. Unlike an elected replica, such a replica must have no
    /// lag.
    /// </summary>
    private static Reason? CheckUnelectedReplica(NodeView view)
    {
        if (SyncElection.MayLackCommits(view) || SyncElection.CountMissingVotes(view) > 0)
        {
            return ReasonId.SyncStateUnproven;
        }

        var end = LostWal.GetEndOfLocalWal(view);
        var optime = view.Cluster?.Status.Optime ?? Lsn.Unknown;
        if (optime.IsKnownRecordEnd && optime > end)
        {
            return new Reason(ReasonId.BehindLeaderOptime, new Facts { LocalLsn = end, OtherLsn = optime });
        }

        return Eligibility.CheckTimeline(view.Timeline(), view.Cluster?.HistoryTimeline ?? default)
            ?? CheckMemberPositions(view, new WalPosition(view.Timeline(), end));
    }

    /// <summary>
    /// Decides to start the server as a standby if the lock is inherited (the leader key already had this node's name)
    /// and this node cannot prove that it has the most WAL. The server is promoted afterwards, which starts a new
    /// timeline.
    /// </summary>
    /// <returns>The decision, or null if the server may start as primary. Always null during a pause.</returns>
    /// <remarks>
    /// An unreachable member may have more WAL on the current timeline. If this server continued that timeline, the
    /// member could stream from it and acknowledge commits that the member never received. On a new timeline, the
    /// member's divergence is detected.
    /// </remarks>
    private static StartJob? StartAsStandbyIfUnproven(NodeView view, WalPosition end)
    {
        if (
            view.IsPaused()
            || view.State.Leadership.Origin != LockOrigin.Inherited
            || FindMissingEvidence(view, end) is not { } missingEvidence
        )
        {
            return null;
        }

        var start = new JobSpec.StartReplica(
            Follow: null,
            view.Settings.PgCtlTimeout,
            JobDecisions.GetStandbyStartLabel(view),
            view.GetExpectedDirectory()
        );
        return new StartJob(
            start,
            new Reason(ReasonId.WriteGateRequiresPromotion, new Facts { Text = missingEvidence })
        );
    }

    private static string? FindMissingEvidence(NodeView view, WalPosition end)
    {
        if (!end.Lsn.IsKnown)
        {
            return "the end of the local WAL cannot be read";
        }

        // The candidates take a published final LSN as proof that the timeline has no later commit.
        if (view.Cluster?.Status.FinalTimeline == end.Timeline)
        {
            return "this timeline has ended at the final LSN in /status";
        }

        var unreachable = GetOtherMembers(view)
            .Where(peer => Candidates.GetReading(view, peer.Name)?.Response is not PeerResponse.Answered);
        return unreachable.Select(peer => $"{peer.Name} did not report its WAL position").FirstOrDefault();
    }
}
