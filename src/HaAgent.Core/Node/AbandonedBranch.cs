using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Node;

/// <summary>Is a position on a branch that the cluster has left? Then its length says nothing of what it has of the cluster's history.</summary>
internal static class AbandonedBranch
{
    /// <remarks>Of a standby cluster the store knows no history: its timelines begin and end elsewhere.</remarks>
    /// <param name="name">Whose position it is: this node's, or one's that has told it in an answer.</param>
    /// <param name="told">The timeline that it told with it.</param>
    public static bool Holds(NodeView v, NodeName name, Timeline told, Lsn position) =>
        v.Settings.Standby is null
        && (v.Cluster?.WasLeftBy(Newest(v, name, told), position) == true || (name == v.Self && WasLeftBehind(v)));

    /// <summary>This node keeps its position to itself while nobody leads: it will not take the key, and nobody is to wait for it.</summary>
    public static bool MustNotBeWaitedFor(NodeView v) =>
        v.Unlocked()
        && v.IsReplica()
        && (v.HasLeftHistory() || (v.Settings.Standby is null && (WasLeftBehind(v) || v.GuardIsGone())));

    /// <summary>
    /// The line of the last promotion may be missing in the store: its leader was stopped before it wrote it down. Who was primary itself,
    /// and has streamed from nobody since, leaves the lead to one that has gone on to a newer timeline from less than is here. So does one whose history
    /// was in doubt and could not be compared with the leader's, and every replica when the last leader was never seen as primary.
    /// </summary>
    /// <remarks>
    /// Not for longer than a lease, for that one may have been promoted by somebody's hand, and wait for this one. Not to one that was on
    /// that timeline already while this node led, nor to who has just given the lead away.
    /// </remarks>
    private static bool WasLeftBehind(NodeView v)
    {
        var (mine, position) = (Newest(v, v.Self, v.Timeline()), v.Position());
        if (
            !(v.State.Lineage.WroteOn.IsKnown || v.State.Lineage.State == RewindState.CheckDue || WasLedUntold(v))
            || !mine.IsKnown
            || !position.IsKnown
            || v.State.Store.Loss is not { } loss
            || v.At >= loss.At + v.Settings.Ttl
            || v.Cluster?.TellsTheEndOf(mine) != false
        )
        {
            return false;
        }

        return v.State.Peers.Answers.Values.Any(reading =>
            reading.Answer
                is PeerAnswer.Answered { InRecovery: true, Position.IsKnown: true, Tags.NoFailover: false } peer
            && peer.Timeline > mine
            && peer.Position < position
            && !(loss.Leader == reading.Name && loss.ByExpiry == false)
            && !(loss.Leader == v.Self && v.State.Store.LastLed?.Find(reading.Name)?.Timeline >= peer.Timeline)
        );
    }

    /// <summary>
    /// The last leader took the lock as a replica, and its agent stood still before it could say that it was promoted. What is on a newer
    /// timeline than this node comes from there, then, as far as anybody can tell.
    /// </summary>
    /// <remarks>
    /// Whether it had taken a write by then nobody can tell either. Who gave the key away did not stand still: then positions decide as ever.
    /// </remarks>
    private static bool WasLedUntold(NodeView v) =>
        v.State.Store.LastLed is { LeaderMember: { Role: "replica" or "promoted" } led }
        && v.State.Store.Loss is { ByExpiry: true } loss
        && led.Name == loss.Leader
        && led.Name != v.Self;

    /// <summary>
    /// A server that streams from nobody may speak of a timeline that it left minutes ago; its record was written while it knew better.
    /// </summary>
    private static Timeline Newest(NodeView v, NodeName name, Timeline told)
    {
        var (now, before) = (
            v.Cluster?.Find(name)?.Timeline ?? default,
            v.State.Store.LastLed?.Find(name)?.Timeline ?? default
        );
        var published = now > before ? now : before;
        return told.IsKnown && published > told ? published : told;
    }
}
