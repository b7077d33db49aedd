using System.Collections.Immutable;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Operations;

/// <summary>
/// The check before every promotion and every start as primary. The leader lock shows only that no other member holds
/// it; it is no evidence about the local data. A node that fails the check releases the lock.
/// </summary>
/// <remarks>docs/adr/0027-write-gate.md.</remarks>
internal static class WriteGate
{
    /// <summary>
    /// How long a member's answer is awaited when it is only additional evidence, and clients are waiting.
    /// </summary>
    private static readonly TimeSpan ShortPoll = TimeSpan.FromMilliseconds(100);

    /// <summary>Checks a stopped server whose node holds the lock.</summary>
    /// <returns>Null if the server may start as primary; otherwise what to do instead.</returns>
    public static Decision? BeforeStart(NodeView v)
    {
        if (v.Directory()?.WalEnd is not { } end)
        {
            return new Wait(ReasonId.GateReadsWal);
        }

        var stoppedAt = (v.Postgres.Process as ServerProcess.None)?.Since ?? default;
        var refusal = Refuse(v, Eligibility.CheckData(v) ?? CheckRollback(v))
            ?? (IsPlannedRestart(v, stoppedAt) ? null : Poll(v, since: stoppedAt))
            ?? Refuse(v, Eligibility.CheckOtherPrimaries(v) ?? CheckTimeline(v) ?? CheckMembers(v, end));
        return refusal ?? RecoverFirstIfUnproven(v, end);
    }

    /// <summary>Checks a replica whose node holds the lock.</summary>
    /// <returns>Null if the server may be promoted; otherwise what to do instead.</returns>
    public static Decision? BeforePromotion(NodeView v)
    {
        var origin = Eligibility.IsForced(v) ? LockOrigin.ManualFailover : v.State.Leadership.Origin;
        return origin switch
        {
            LockOrigin.ManualFailover => Poll(v, since: default) ?? Refuse(v, Eligibility.CheckOtherPrimaries(v)),
            LockOrigin.Inherited => Refuse(v, Eligibility.CheckData(v) ?? CheckRollback(v))
                ?? Poll(v, since: default)
                ?? Refuse(v, Eligibility.CheckOtherPrimaries(v) ?? CheckInPlaceOfElection(v)),

            // The election, or the previous leader, has just compared this node with the other members.
            _ => Refuse(v, Eligibility.CheckData(v) ?? Eligibility.CheckOtherPrimaries(v)),
        };
    }

    /// <summary>
    /// The primary has just written its shutdown checkpoint after all WAL that it sent, so no member can have more.
    /// </summary>
    private static bool IsPlannedRestart(NodeView v, Instant stoppedAt)
    {
        var isRestart = v.State.Operation is Restart { AsPrimary: true, Pid: not 0 } && !v.Paused();
        var hasJustShutDown = v.Directory() is { State: ControlState.ShutDown } && v.At < stoppedAt + Candidates.Fresh;
        return isRestart && hasJustShutDown && v.State.Leadership.Origin == LockOrigin.Incumbent;
    }

    private static ReleaseLease? Refuse(NodeView v, Reason? objection)
    {
        if (objection is not { } why)
        {
            return null;
        }

        var holdBack = why.Id switch
        {
            // A primary that was fenced for this node's lock needs time to restart as a replica and join the election.
            ReasonId.AnotherIsPrimary => v.Settings.Ttl,

            // Nothing is wrong with this node, and the election has its own wait after a rollback.
            ReasonId.LockFromRollback => TimeSpan.Zero,
            _ => v.Settings.LoopWait,
        };
        return new(FinalPosition: default, holdBack, why);
    }

    private static Decision? Poll(NodeView v, Instant since)
    {
        var members = OtherMembers(v);
        if (Candidates.AreFresh(v, members, since))
        {
            return null;
        }

        var isInherited = v.State.Leadership.Origin == LockOrigin.Inherited;
        return v.State.Peers.AskingSince is null
            ? new AskPeers(members, isInherited ? Candidates.Timeout : ShortPoll, ReasonId.GatePollsMembers)
            : new Wait(ReasonId.GatePollsMembers, Candidates.LookAgain(v));
    }

    /// <summary>Includes members with <c>nofailover</c>, which cannot lead but can show what this node lacks.</summary>
    private static ImmutableArray<PeerAddress> OtherMembers(NodeView v) =>
        [
            .. from member in (v.Cluster ?? v.State.Store.Last)?.Members ?? []
            where member.Name != v.Self && member.ApiUrl is not null
            select new PeerAddress(member.Name, member.ApiUrl!),
        ];

    private static Reason? CheckRollback(NodeView v) =>
        v.State.Leadership.Origin == LockOrigin.Inherited && Eligibility.IsDcsInDoubt(v)
            ? ReasonId.LockFromRollback
            : null;

    /// <summary>A start continues the old timeline, which is wrong once any later leader has been promoted.</summary>
    private static Reason? CheckTimeline(NodeView v) =>
        Eligibility.CheckTimeline(
            v.DirectoryTimeline(),
            Timeline.Max(Eligibility.NewestTimeline(v), v.Cluster?.ClusterTimeline ?? default)
        );

    /// <summary>
    /// Checks that no member has more WAL on this timeline, or on a later one of the cluster's history.
    /// </summary>
    private static Reason? CheckMembers(NodeView v, WalPosition own)
    {
        foreach (var (name, answer) in Eligibility.FreshAnswers(v))
        {
            var isComparable = v.Running()
                ? !AbandonedBranch.Holds(v, name, answer.Timeline, answer.Position)
                : answer.Timeline == own.Timeline;
            if (isComparable && own.Lsn.IsKnown && answer.Position > own.Lsn && !Eligibility.IsDiverged(answer))
            {
                return new(
                    ReasonId.AnotherHasMoreWal,
                    new()
                    {
                        Node = name,
                        Mine = own.Lsn,
                        Theirs = answer.Position,
                    }
                );
            }
        }

        return null;
    }

    /// <summary>Without an election, a replica gets no allowance for lag.</summary>
    private static Reason? CheckInPlaceOfElection(NodeView v)
    {
        if (SyncElection.MayLackCommits(v) || SyncElection.VotesMissing(v) > 0)
        {
            return ReasonId.NotElectable;
        }

        var optime = v.Cluster?.Status.Optime ?? Lsn.Unknown;
        if (optime.IsRecordEnd && optime > v.Position())
        {
            return new(ReasonId.BehindStatus, new() { Mine = v.Position(), Theirs = optime });
        }

        return Eligibility.CheckTimeline(v.Timeline(), v.Cluster?.ClusterTimeline ?? default)
            ?? CheckMembers(v, new(v.Timeline(), v.Position()))
            ?? Eligibility.CheckIncomingWal(v);
    }

    /// <summary>
    /// A member that did not answer may have more WAL on this timeline. PostgreSQL would let it stream and acknowledge
    /// commits that it never received. On a new timeline it is found to have diverged.
    /// </summary>
    private static StartJob? RecoverFirstIfUnproven(NodeView v, WalPosition end)
    {
        if (v.Paused() || v.State.Leadership.Origin != LockOrigin.Inherited || Doubt(v, end) is not { } doubt)
        {
            return null;
        }

        var start = new JobSpec.StartReplica(null, v.Settings.PgCtlTimeout, "restarting after failure", v.LedFrom());
        return new(start, new(ReasonId.GateRecoversFirst, new() { Text = doubt }));
    }

    private static string? Doubt(NodeView v, WalPosition end)
    {
        if (!end.Lsn.IsKnown)
        {
            return "the end of the local WAL cannot be read";
        }

        var unreachable = OtherMembers(v).Where(peer => Candidates.Of(v, peer.Name)?.Answer is not PeerAnswer.Answered);
        return unreachable.Select(peer => $"{peer.Name} did not report its WAL position").FirstOrDefault();
    }
}
