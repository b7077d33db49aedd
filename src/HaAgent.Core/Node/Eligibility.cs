using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;

namespace HaAgent.Core.Node;

/// <summary>
/// Evidence that the local server must not become writable. Elections and the write gate apply the same checks, so a
/// node does not acquire a lock that it would have to release.
/// </summary>
/// <remarks>Each check returns null if it has no objection. docs/adr/0027-write-gate.md.</remarks>
internal static class Eligibility
{
    /// <summary>How long the WAL position must stand still before a connected primary is presumed dead.</summary>
    private static readonly TimeSpan LongestQuietTime = TimeSpan.FromSeconds(5);

    /// <summary>An operator has named this node in a manual failover.</summary>
    public static bool IsForced(NodeView v) => v.RequestNamesMe() && v.Request() is { IsSwitchover: false };

    /// <summary>This node, or a member that says so in its record, has noticed a rollback of the DCS.</summary>
    public static bool IsDcsInDoubt(NodeView v) =>
        v.State.Store.Rollback is not null
        || (v.Cluster?.Members.Any(member => member.ReportsDcsRollback && member.Name != v.Self) ?? false);

    /// <summary>Checks that the data has not gone back, and that the DCS has not forgotten a later leader.</summary>
    public static Reason? CheckData(NodeView v)
    {
        if (v.Settings.Standby is not null)
        {
            return null;
        }

        if ((CheckPosition(v) ?? CheckOwnTimeline(v)) is { } behind)
        {
            return behind;
        }

        if (v.State.Data.Record.IsUnverified)
        {
            return ReasonId.DataUnverified;
        }

        // If the DCS knows the timeline, /history, /sync and maximum_lag_on_failover decide who may follow its leader.
        var newest = NewestTimeline(v);
        return v.Timeline().IsKnown && newest > v.Cluster?.HighestTimeline ? CheckTimeline(v.Timeline(), newest) : null;
    }

    /// <summary>The other members must neither wait for this node nor count its position as a vote.</summary>
    public static bool MustWithholdPosition(NodeView v) =>
        !IsForced(v) && CheckData(v) is { } why && (why.Id == ReasonId.DataUnverified || !v.LeaderIsAnother());

    /// <summary>Checks that the local WAL reaches the highest position that this node is known to have had.</summary>
    public static Reason? CheckPosition(NodeView v) =>
        v.State.Data is { BehindAt: { } end, Record.Reached: var reached }
            ? new(
                ReasonId.DataBehind,
                new()
                {
                    Mine = end.Lsn,
                    MyTimeline = end.Timeline,
                    Theirs = reached.Lsn,
                    TheirTimeline = reached.Timeline,
                }
            )
            : null;

    public static Reason? CheckTimeline(Timeline own, Timeline newest) =>
        newest > own ? new(ReasonId.NewerTimelineKnown, new() { MyTimeline = own, TheirTimeline = newest }) : null;

    /// <summary>The timeline of the last leader, by this node's record and by the members that have answered.</summary>
    public static Timeline NewestTimeline(NodeView v)
    {
        var byRecord = (v.Cluster?.Members ?? []).Select(member => member.ClusterTimeline);
        var byAnswer = Answers(v).Where(peer => !IsDiverged(peer.Answer)).Select(peer => LedOn(v, peer.Answer));
        return Timeline.Max([v.State.Data.Record.ClusterTimeline, .. byRecord, .. byAnswer]);
    }

    /// <summary>Checks that no other member is a primary, by its answer or else by its record in the DCS.</summary>
    public static Reason? CheckOtherPrimaries(NodeView v)
    {
        var answers = FreshAnswers(v).ToDictionary(peer => peer.Name, peer => peer.Answer);
        var byAnswer = answers.Where(peer => !peer.Value.InRecovery).Select(peer => peer.Key);
        var byRecord = (v.Cluster?.Members ?? [])
            .Where(member => MayAcceptWrites(v, member) && !answers.ContainsKey(member.Name))
            .Select(member => member.Name);
        var primary = byAnswer
            .Concat(byRecord)
            .Where(name => name != v.Self)
            .OrderBy(name => name.Value, StringComparer.Ordinal);
        return primary.FirstOrDefault() is { IsNobody: false } other
            ? new(ReasonId.AnotherIsPrimary, new() { Node = other })
            : null;
    }

    /// <summary>Checks that the previous primary is not still running without an agent to fence it.</summary>
    public static Reason? CheckIncomingWal(NodeView v)
    {
        if (v.Settings.Standby is not null || HasSteppedDown(v))
        {
            return null;
        }

        return IsReceivingWal(v) || IsConnectedToPrimaryWithoutAgent(v) ? ReasonId.WalStillArrives : null;
    }

    /// <summary>The answers of the last poll, if it is recent.</summary>
    public static IEnumerable<(NodeName Name, PeerAnswer.Answered Answer)> FreshAnswers(NodeView v) =>
        Answers(v).Where(peer => Candidates.IsFresh(v, peer.Name, since: default));

    public static bool IsDiverged(PeerAnswer.Answered answer) => answer.State == Wire.StateText(PostgresState.Diverged);

    private static IEnumerable<(NodeName Name, PeerAnswer.Answered Answer)> Answers(NodeView v) =>
        from reading in v.State.Peers.Answers.Values
        where reading.Answer is PeerAnswer.Answered
        orderby reading.Name.Value
        select (reading.Name, (PeerAnswer.Answered)reading.Answer);

    /// <summary>
    /// Patroni reports only its own timeline, which may come from a promotion by hand. That counts only where the
    /// DCS or the lock is in doubt.
    /// </summary>
    private static Timeline LedOn(NodeView v, PeerAnswer.Answered answer)
    {
        if (answer.ClusterTimeline is { IsKnown: true } known)
        {
            return known;
        }

        var isInherited = v.HasKey() && v.State.Leadership.Origin == LockOrigin.Inherited;
        return (isInherited || IsDcsInDoubt(v)) && !answer.Tags.NoFailover ? answer.Timeline : Timeline.Unknown;
    }

    /// <summary>The last leader is in recovery, or it released the lock and its server does not run.</summary>
    /// <remarks>A leader key that was deleted by hand looks like a release too.</remarks>
    private static bool HasSteppedDown(NodeView v)
    {
        if (v.State.Store.Loss is not { } loss)
        {
            return false;
        }

        var answer = Candidates.Of(v, loss.Leader)?.Answer;
        var isDown =
            v.Cluster?.Find(loss.Leader) is { IsRunning: false, IsUnreadable: false }
            || answer is PeerAnswer.Unreachable { Why: PeerSilence.NoPosition };
        return loss.Leader == v.Self
            || answer is PeerAnswer.Answered { InRecovery: true }
            || (loss.ByExpiry == false && isDown);
    }

    /// <summary>
    /// In a switchover the primary stops before the lock is released. One that was running when it lost the lock is
    /// only now being fenced.
    /// </summary>
    private static bool MayAcceptWrites(NodeView v, Member member)
    {
        var wasRunning = v.State.Store.LastLed?.Find(member.Name) is { IsRunning: true };
        var isBeingFenced = wasRunning && v.At < v.State.Store.Loss?.At + v.Settings.RetryTimeout;
        return member.IsPrimaryByRole
            && (member.State is "running" or "restarting" || (member.State == "stopping" && isBeingFenced));
    }

    /// <summary>No member has more of a timeline than the server that wrote it, unless that one lost WAL.</summary>
    private static Reason? CheckOwnTimeline(NodeView v)
    {
        if (v.Sql() is not { InRecovery: true, Position.IsKnown: true } sql || sql.Timeline != v.State.Lineage.WroteOn)
        {
            return null;
        }

        var ahead = v.Cluster?.Members.FirstOrDefault(member =>
            member is { IsRunning: true, Position.IsRecordEnd: true }
            && member.Name != v.Self
            && member.Timeline == sql.Timeline
            && member.Position > sql.Position
        );
        return ahead is { Name: var name, Position: var theirs }
            ? new(
                ReasonId.AnotherHasMoreWal,
                new()
                {
                    Node = name,
                    Mine = sql.Position,
                    Theirs = theirs,
                }
            )
            : null;
    }

    private static bool IsReceivingWal(NodeView v)
    {
        var quietTime = TimeSpan.FromTicks(Math.Min(LongestQuietTime.Ticks, v.Settings.Ttl.Ticks / 4));
        return v.Sql() is { ReplicationState: "streaming" } sql
            && v.State.Standstill is { } standstill
            && sql.AskedAt < standstill.Since + quietTime;
    }

    /// <summary>
    /// The host of the last primary is up, because it refuses connections to the agent, and a replica still streams
    /// from it. The host would have closed that connection if PostgreSQL had exited.
    /// </summary>
    private static bool IsConnectedToPrimaryWithoutAgent(NodeView v)
    {
        if (
            v.State.Store is not { Loss.Leader: var leader, LastLed.LeaderMember.IsPrimaryByRole: true }
            || Candidates.Of(v, leader)?.Answer is not PeerAnswer.Unreachable { Why: PeerSilence.Refused }
        )
        {
            return false;
        }

        return (v.Sql() is { ReplicationState: "streaming" } && v.State.Server.Applied?.Follow?.Name == leader)
            || FreshAnswers(v).Any(peer => peer.Answer is { IsStreaming: true, Tags.ReplicateFrom.IsNobody: true });
    }
}
