using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Operations;

/// <content>The leader finds a request for a switchover or a failover in the store.</content>
public sealed partial record Switchover
{
    /// <summary>Twice <c>wal_retrieve_retry_interval</c>: so long after a start a replica may take to stream again.</summary>
    private static readonly TimeSpan StreamsWithin = TimeSpan.FromSeconds(10);

    /// <summary>How often to look whether one does.</summary>
    private static readonly TimeSpan StreamsAgain = TimeSpan.FromMilliseconds(250);

    /// <summary>For who holds the key: is there a request, is its time come, and can anybody take over?</summary>
    internal static readonly ImmutableArray<Rule> ChecksOfRequest =
    [
        new("P37", v => WhyNotCarriedOut(v) is { } why ? Clear(v, why) : null),
        Rule.Automatic("P38", v =>
            ScheduledAt(v) is { } at && v.Utc >= at
                ? new BeginScheduledSwitchover(new(ReasonId.RequestScheduleDue, new() { Text = IsoTime.Text(at) }))
                : null
        ),
        // Under pause nothing begins by the clock.
        new("P40", v =>
            ScheduledAt(v) is { } at
                ? new Wait(
                    new(ReasonId.RequestAwaitsSchedule, new() { Text = IsoTime.Text(at) }),
                    v.Paused() ? null : v.InstantOf(at)
                )
                : null
        ),
        new("P65", v =>
            Asked(v) is { } request
                ? Candidates.Ask(v, Successors(v, request), since: default, ReasonId.SwitchoverCheckPeers)
                : null
        ),
        new("P70", v =>
            Asked(v) is { } request
            && !Candidates.Able(v, Successors(v, request), default).Any(name => SharesHistory(v, name))
                ? Clear(v, ReasonId.RequestNoCandidate)
                : null
        ),
    ];

    /// <summary>For a running primary that holds the key.</summary>
    internal static readonly ImmutableArray<Rule> OnRequest =
    [
        .. ChecksOfRequest,
        // The consumer of a logical slot would lose the changes that it has not read yet.
        new("P71", RefuseSlotLoss),
        // An open election could be won by a member without the slots. All members, Patroni too, respect a named
        // candidate.
        new("P72", NameCandidateWithSlots),
        // Wait until a replica streams again. Stopping now would lose the commits that none has received yet. A round of questions also looks at the own
        // server anew, which shows who streams.
        new("P74", v => Asked(v) is { } request && v.Sql() is { } sql && AwaitsStreams(v, sql, request)
                ? v.At >= sql.AskedAt + StreamsAgain
                    ? new AskPeers(Successors(v, request), Candidates.Timeout, ReasonId.SwitchoverAwaitsStreams)
                    : new Wait(ReasonId.SwitchoverAwaitsStreams, sql.AskedAt + StreamsAgain)
                : null),
        new("P80", v =>
            Asked(v) is { } request
                ? new StartJob(
                    new JobSpec.StopForHandOver(
                        request.Candidate,
                        ForShutdown: false,
                        Manual: !request.IsSwitchover,
                        request.Version,
                        StopLimit(v)
                    ),
                    new(ReasonId.HandingOver, new() { Node = request.Candidate })
                )
                {
                    Begins = new Switchover(request.Candidate, ForShutdown: false)
                    {
                        IsFailover = !request.IsSwitchover,
                    },
                }
                : null
        ),
    ];

    internal static FailoverRequest? Asked(NodeView v) => v.HasLease() ? v.Request() : null;

    private static DateTimeOffset? ScheduledAt(NodeView v) =>
        v.HasLease() && v.Cluster is { Failover: { IsPresent: true } request } ? request.ScheduledAt : null;

    /// <summary>Null: it is carried out, or looked at more closely.</summary>
    private static ReasonId? WhyNotCarriedOut(NodeView v)
    {
        if (ScheduledAt(v) is { } at)
        {
            return !v.Paused() && v.Utc > at + v.ScheduleSlack() ? ReasonId.RequestStale : null;
        }

        return Asked(v) is not { } request ? null
            : v.Paused() && request.Candidate.IsNobody && (request.Leader.IsNobody || request.Leader == v.Self)
                ? ReasonId.RequestNeedsCandidateInPause // nothing fails over by itself here: whom to switch to is the operator's to say
            : request.IsSwitchover && request.Leader != v.Self ? ReasonId.RequestNamesOtherLeader
            : request.Candidate == v.Self ? ReasonId.RequestNamesSelf
            : request.Version == v.State.RequestTried ? ReasonId.SwitchoverTriedAlready
            : null;
    }

    internal static Decision? Clear(NodeView v, ReasonId why) =>
        v.Cluster is { Failover: var request }
            ? new ClearFailover(request.Version, new(why, new() { Node = request.Leader, Text = request.Action }))
            : null;

    private static ImmutableArray<PeerAddress> Successors(NodeView v, FailoverRequest request) =>
        request.IsSwitchover ? Candidates.Successors(v, request.Candidate) : Candidates.For(v, request.Candidate);

    /// <summary>A position proves something only on the same timeline: it streams from here, or says that it is on ours.</summary>
    private static bool SharesHistory(NodeView v, NodeName candidate) =>
        v.Sql() is not { } sql
        || Streams(sql, candidate)
        || (Candidates.Of(v, candidate)?.Answer is PeerAnswer.Answered peer && peer.Timeline == sql.Timeline);

    private static bool AwaitsStreams(NodeView v, SqlReading.Answered sql, FailoverRequest request) =>
        v.Postgres.Process is ServerProcess.Running { Since: var since }
        && v.At < since + StreamsWithin
        && !Successors(v, request).Any(candidate => Streams(sql, candidate.Name));

    private static bool Streams(SqlReading.Answered sql, NodeName candidate) =>
        sql.WalSenders.Any(sender => sender.State == "streaming" && sender.ApplicationName == candidate.Value);
}
