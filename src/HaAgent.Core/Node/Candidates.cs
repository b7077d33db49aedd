using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Core.Node;

/// <summary>
/// Selects the members to poll in an election or a switchover, and decides whether their responses are recent enough to
/// use.
/// </summary>
internal static class Candidates
{
    /// <summary>How long the responses of a completed poll remain usable.</summary>
    public static readonly TimeSpan Fresh = TimeSpan.FromSeconds(1);

    /// <summary>How long to wait for a peer's response.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The previous leader has probably failed, so an election waits less long for it than for the other members.
    /// </summary>
    private static readonly TimeSpan FormerLeaderTimeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Returns the members that may be ahead of this node, sorted by name: the current members and those of the last
    /// snapshot that had a leader.
    /// </summary>
    public static ImmutableArray<PeerAddress> Rivals(NodeView view)
    {
        var known = new SortedDictionary<string, PeerAddress>(StringComparer.Ordinal);
        Add(known, view.State.Store.LastLed, view);
        Add(known, view.Cluster, view);
        return [.. known.Values];
    }

    /// <summary>
    /// Returns the other candidates that could be elected, and whose responses an election therefore waits for.
    /// </summary>
    public static ImmutableArray<PeerAddress> ToHearFrom(NodeView view) =>
        Rivals(view).RemoveAll(peer => SyncElection.MayLackCommits(view, peer.Name));

    /// <summary>Returns the members that could take over from this node.</summary>
    /// <param name="view">The current view.</param>
    /// <param name="requested">The only member to consider, or <see cref="NodeName.Nobody"/> for all members.</param>
    public static ImmutableArray<PeerAddress> For(NodeView view, NodeName requested)
    {
        if (view.Cluster is not { } cluster)
        {
            return [];
        }

        return
        [
            .. from member in cluster.Members
            where member.Name != view.Self && member.ApiUrl is not null && !member.Tags.NoFailover
            where requested.IsNobody || member.Name == requested
            select new PeerAddress(member.Name, member.ApiUrl!), // The filter excludes null.
        ];
    }

    /// <summary>Returns all members that could take over from this node.</summary>
    public static ImmutableArray<PeerAddress> All(NodeView view) => For(view, NodeName.Nobody);

    /// <summary>
    /// Like <see cref="For"/>, but without the members that synchronous mode would not let become leader.
    /// </summary>
    public static ImmutableArray<PeerAddress> Successors(NodeView view, NodeName requested = default) =>
        For(view, requested).RemoveAll(peer => SyncElection.MayLackCommits(view, peer.Name));

    /// <summary>Polls the members, or waits for a poll in progress.</summary>
    /// <param name="view">The current view.</param>
    /// <param name="peers">The members to poll.</param>
    /// <param name="since">Responses to polls before this instant are ignored.</param>
    /// <param name="reason">The reason for the returned decision.</param>
    /// <returns>Null if there is a recent result for every member.</returns>
    public static Decision? Ask(NodeView view, ImmutableArray<PeerAddress> peers, Instant since, Reason reason)
    {
        if (view.State.Peers.AskingSince is { } pollStart && view.At < pollStart + Timeout)
        {
            return new Decision.Wait(reason, pollStart + Timeout);
        }

        return AreFresh(view, peers, since) ? null : new Decision.AskPeers(peers, Timeout, reason);
    }

    /// <summary>
    /// Returns whether all <paramref name="asked"/> were polled recently, and not before <paramref name="since"/>.
    /// </summary>
    /// <remarks>
    /// The age limit includes the poll timeout. Otherwise the responses of the reachable members would always be too
    /// old by the time an unreachable member has timed out.
    /// </remarks>
    public static bool AreFresh(NodeView view, ImmutableArray<PeerAddress> asked, Instant since) =>
        asked.All(peer => IsFresh(view, peer.Name, since));

    public static bool IsFresh(NodeView view, NodeName name, Instant since) =>
        view.State.Peers.Answers.TryGetValue(name, out var reading)
        && reading.AskedAt >= since
        && view.At < reading.AskedAt + Timeout + Fresh;

    /// <summary>
    /// Returns whether the election can be decided: the local server and all electable peers have been polled at or
    /// after <paramref name="since"/>.
    /// </summary>
    public static bool AreIn(NodeView view, Instant since)
    {
        var former = view.State.Store.Loss?.Leader ?? NodeName.Nobody;
        var waitNoMore = view.State.Peers.AskingSince is { } asking && view.At >= asking + FormerLeaderTimeout;
        var members = ToHearFrom(view);
        return view.Postgres.Sql is SqlReading.Answered own
            && own.AskedAt >= since
            && AreFresh(view, waitNoMore ? members.RemoveAll(peer => peer.Name == former) : members, since);
    }

    /// <summary>Returns when to check a poll in progress again.</summary>
    public static Instant LookAgain(NodeView view)
    {
        var pollStart = view.State.Peers.AskingSince ?? view.At;
        if (view.At < pollStart + FormerLeaderTimeout)
        {
            return pollStart + FormerLeaderTimeout;
        }

        // A poll that was started by another rule may have a longer timeout.
        return view.At < pollStart + Timeout ? pollStart + Timeout : view.At + Fresh;
    }

    /// <summary>Returns the result of the last poll of a member, or null if there is none.</summary>
    public static PeerReading? Of(NodeView view, NodeName name) => view.State.Peers.Answers.GetValueOrDefault(name);

    /// <summary>
    /// Returns those of the <paramref name="asked"/> that are healthy and have reached the LSN
    /// <paramref name="target"/>, if that is known.
    /// </summary>
    public static ImmutableArray<NodeName> Able(NodeView view, ImmutableArray<PeerAddress> asked, Lsn target) =>
        [
            .. asked
                .Select(peer => peer.Name)
                .Where(name =>
                    CandidateRanking.CanTakeOver(
                        Of(view, name),
                        target,
                        view.Cluster?.Status.Optime ?? Lsn.Unknown,
                        view.Settings.MaximumLagOnFailover,
                        GetRequiredTimeline(view)
                    )
                ),
        ];

    /// <summary>
    /// Returns the timeline that <c>check_timeline</c> requires of a candidate, or unknown if any timeline is accepted.
    /// </summary>
    public static Timeline GetRequiredTimeline(NodeView view) =>
        view.Settings.CheckTimeline && view.Cluster is { } cluster ? cluster.ClusterTimeline : Timeline.Unknown;

    /// <summary>Returns whether a peer's response must be considered in the election.</summary>
    public static bool Counts(NodeView view, PeerReading reading)
    {
        // A primary always counts, because electing another one would cause a split brain.
        if (reading.Answer is PeerAnswer.Answered { InRecovery: false })
        {
            return true;
        }

        // An asynchronous standby cannot be elected. The previous leader of a synchronous cluster may have more WAL
        // than its standbys, but that WAL contains no acknowledged commit.
        if (SyncElection.MayLackCommits(view, reading.Name) || SyncElection.IsLostLeader(view, reading))
        {
            return false;
        }

        // A peer that responds but has no member key cannot reach the DCS. It gets one ttl to reconnect.
        return view.Cluster?.Find(reading.Name) is not null || !view.IsLongUnled();
    }

    public static bool IsRival(NodeView view, NodeName name) => Rivals(view).Any(peer => peer.Name == name);

    /// <summary>
    /// Skips members with <c>nofailover</c>, except for the previous leader, which may still be a primary.
    /// </summary>
    private static void Add(SortedDictionary<string, PeerAddress> known, ClusterState? cluster, NodeView view)
    {
        foreach (var member in cluster?.Members ?? [])
        {
            if (
                member.Name != view.Self
                && member.ApiUrl is { } url
                && (!member.Tags.NoFailover || member.Name == view.State.Store.Loss?.Leader)
            )
            {
                known[member.Name.Value] = new PeerAddress(member.Name, url);
            }
        }
    }
}
