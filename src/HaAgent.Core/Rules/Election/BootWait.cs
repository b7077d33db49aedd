using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Election;

/// <summary>
/// Keeps a node from becoming primary after a boot, until another member has confirmed that it uses the same etcd. A
/// single voter has a quorum by itself, even if the other host has been recovered with a new etcd in the meantime.
/// </summary>
/// <remarks>See docs/failures/lost-quorum.md#if-the-lost-hosts-return.</remarks>
internal static class BootWait
{
    /// <summary>Returns the reason why this node must not become primary yet, or null.</summary>
    public static Reason? Check(NodeView view)
    {
        var awaited = GetAwaitedMembers(view);
        if (awaited.IsEmpty || IsOverriddenByOperator(view))
        {
            return null;
        }

        var names = string.Join(" or ", awaited.Select(peer => peer.Name));
        return new Reason(ReasonId.WaitingForPeerAfterBoot, new Facts { Node = awaited[0].Name, Text = names });
    }

    /// <summary>Polls the awaited members, also under another leader, which this node may have to replace.</summary>
    public static Decision? PollIfDue(NodeView view)
    {
        var awaited = GetAwaitedMembers(view);
        return view.State.Peers.PollingSince is null && !Candidates.AreFresh(view, awaited, since: default)
            ? new Decision.PollPeers(awaited, Candidates.PollTimeout, ReasonId.PollingPeersAfterBoot)
            : null;
    }

    /// <summary>Checks a node that holds the lock, which etcd restores together with its lease.</summary>
    /// <returns>Null if the server may become primary; otherwise what to do instead.</returns>
    public static Decision? CheckLockHolder(NodeView view)
    {
        if (Check(view) is not { } reason)
        {
            return null;
        }

        // Do not keep the lock while waiting, because a manual failover cannot name the leader.
        return Candidates.PollIfStale(view, GetAwaitedMembers(view), since: default, ReasonId.WriteGatePollingMembers)
            ?? new Decision.ReleaseLock(Lsn.Unknown, view.Settings.LoopWait, reason);
    }

    /// <summary>Returns the members of which one must respond; empty if this node need not wait.</summary>
    private static ImmutableArray<PeerAddress> GetAwaitedMembers(NodeView view)
    {
        var record = view.State.Data.Record;
        var cluster = view.Cluster ?? view.State.Dcs.Last;
        var hasSingleVoter = (cluster?.Mark.Voters ?? record.Dcs.Voters)?.Count == 1;
        if (view.State.BootWait is null || !hasSingleVoter || view.Settings.Standby is not null)
        {
            return [];
        }

        var known = cluster is null ? record.KnownMembers : KnownMember.Update(record.KnownMembers, cluster);
        return
        [
            .. from member in known where member.Name != view.Self select new PeerAddress(member.Name, member.ApiUrl),
        ];
    }

    /// <remarks>A request that the agent has found at its start may be older than a recovery.</remarks>
    private static bool IsOverriddenByOperator(NodeView view)
    {
        var isNewRequest = view.GetFailoverRequest()?.Version != view.State.BootWait?.RequestAtStart;
        var hasLockFromFailover =
            view.HasLease() && view.State.Leadership.Origin is LockOrigin.ManualFailover or LockOrigin.ForcedFailover;
        return hasLockFromFailover || (isNewRequest && Eligibility.IsManualFailoverCandidate(view));
    }
}
