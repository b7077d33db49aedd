using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Core.Node;

/// <summary>Whom to ask, and whether what they said is fresh enough to be used.</summary>
internal static class Candidates
{
    /// <summary>How long a complete round counts. An answer tells where a peer was; a minute-old one tells nothing.</summary>
    public static readonly TimeSpan Fresh = TimeSpan.FromSeconds(1);

    /// <summary>Longest wait for a peer.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <summary>Everybody who may be ahead of us: members now, and those of the last picture with a leader.</summary>
    public static ImmutableArray<PeerAddress> Rivals(NodeView v)
    {
        var known = new SortedDictionary<string, PeerAddress>(StringComparer.Ordinal);
        Add(known, v.State.Store.LastLed, v);
        Add(known, v.Cluster, v);
        return [.. known.Values];
    }

    /// <summary>Those for whose answer it is worth to wait: they could lead in place of this node.</summary>
    public static ImmutableArray<PeerAddress> ToHearFrom(NodeView v) =>
        Rivals(v).RemoveAll(peer => SyncElection.MayLackCommits(v, peer.Name));

    /// <summary>Members that could take over from us: the requested one, or all that are not excluded.</summary>
    public static ImmutableArray<PeerAddress> For(NodeView v, NodeName requested)
    {
        if (v.Cluster is not { } cluster)
        {
            return [];
        }

        return
        [
            .. from member in cluster.Members
            where
                member.Name != v.Self
                && member.ApiUrl is not null
                && !member.Tags.NoFailover
                && (requested.IsNobody || member.Name == requested)
            select new PeerAddress(member.Name, member.ApiUrl!), // filtered one line above
        ];
    }

    /// <inheritdoc cref="For"/>
    public static ImmutableArray<PeerAddress> All(NodeView v) => For(v, NodeName.Nobody);

    /// <summary>As <see cref="For"/>, without those that may lack a commit: where only synchronous standbys lead, another would have the key in vain.</summary>
    public static ImmutableArray<PeerAddress> Successors(NodeView v, NodeName requested = default) =>
        For(v, requested).RemoveAll(peer => SyncElection.MayLackCommits(v, peer.Name));

    /// <summary>A leader whose lease has ended is waited for less long than those who may be ahead of us.</summary>
    private static readonly TimeSpan FormerLeaderTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Asks these members where they are, or waits for as long as they may take to say it; null: all have answered.</summary>
    /// <param name="since">What they said before does not count.</param>
    public static Decision? Ask(NodeView v, ImmutableArray<PeerAddress> peers, Instant since, Reason why) =>
        v.State.Peers.AskingSince is { } asking && v.At < asking + Timeout ? new Decision.Wait(why, asking + Timeout)
        : AreFresh(v, peers, since) ? null
        : new Decision.AskPeers(peers, Timeout, why);

    /// <summary>Everyone in <paramref name="asked"/> was asked at or after <paramref name="since"/>, and recently.</summary>
    /// <remarks>
    /// What binds is <paramref name="since"/>. The other bound is as long as a round with a silent peer may take, or the answers of
    /// the others would be old before that one's silence is known, for ever.
    /// </remarks>
    public static bool AreFresh(NodeView v, ImmutableArray<PeerAddress> asked, Instant since) =>
        asked.All(peer => IsFresh(v, peer.Name, since));

    public static bool IsFresh(NodeView v, NodeName name, Instant since) =>
        v.State.Peers.Answers.TryGetValue(name, out var reading)
        && reading.AskedAt >= since
        && v.At < reading.AskedAt + Timeout + Fresh;

    /// <summary>All who must be heard before a race have answered, and so has the own server.</summary>
    public static bool AreIn(NodeView v, Instant since)
    {
        var former = v.State.Store.Loss?.Leader ?? NodeName.Nobody;
        var waitNoMore = v.State.Peers.AskingSince is { } asking && v.At >= asking + FormerLeaderTimeout;
        var members = ToHearFrom(v);
        return v.Postgres.Sql is SqlReading.Answered own
            && own.AskedAt >= since
            && AreFresh(v, waitNoMore ? members.RemoveAll(peer => peer.Name == former) : members, since);
    }

    /// <summary>When to look again at a round that is under way.</summary>
    public static Instant LookAgain(NodeView v)
    {
        var asking = v.State.Peers.AskingSince ?? v.At;
        return v.At < asking + FormerLeaderTimeout ? asking + FormerLeaderTimeout
            : v.At < asking + Timeout ? asking + Timeout
            : v.At + Fresh; // a round of another kind, which may take longer
    }

    public static PeerReading? Of(NodeView v, NodeName name) => v.State.Peers.Answers.GetValueOrDefault(name);

    /// <summary>Those of <paramref name="asked"/> that could take over now.</summary>
    public static ImmutableArray<NodeName> Able(NodeView v, ImmutableArray<PeerAddress> asked, Lsn target) =>
        [
            .. asked
                .Select(peer => peer.Name)
                .Where(name =>
                    CandidateRanking.CanTakeOver(
                        Of(v, name),
                        target,
                        v.Cluster?.Status.Optime ?? Lsn.Unknown,
                        v.Settings.MaximumLagOnFailover,
                        v.Settings.CheckTimeline ? v.Cluster?.ClusterTimeline ?? Timeline.Unknown : Timeline.Unknown
                    )
                ),
        ];

    /// <summary>
    /// Not the word of a replica that could never take over: because it lacks commits, or because it has no key of its own, so that it answers but
    /// cannot reach the store. That one gets the time to come back. Nor that of the last synchronous leader: what it has more than its standbys was
    /// acknowledged to nobody. Who says that it is a primary is heard always (S1).
    /// </summary>
    public static bool Counts(NodeView v, PeerReading reading) =>
        reading.Answer is PeerAnswer.Answered { InRecovery: false }
        || (
            !SyncElection.MayLackCommits(v, reading.Name)
            && !SyncElection.IsLostLeader(v, reading)
            && (v.Cluster?.Find(reading.Name) is not null || !v.IsLongUnled())
        );

    public static bool IsRival(NodeView v, NodeName name) => Rivals(v).Any(peer => peer.Name == name);

    /// <summary>Who may never lead is ahead of nobody; but the last leader may still be one, whatever it is tagged.</summary>
    private static void Add(SortedDictionary<string, PeerAddress> known, ClusterState? cluster, NodeView v)
    {
        foreach (var member in cluster?.Members ?? [])
        {
            if (
                member.Name != v.Self
                && member.ApiUrl is { } url
                && (!member.Tags.NoFailover || member.Name == v.State.Store.Loss?.Leader)
            )
            {
                known[member.Name.Value] = new(member.Name, url);
            }
        }
    }
}
