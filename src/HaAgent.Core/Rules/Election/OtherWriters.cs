using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Failsafe;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Election;

/// <summary>Checks whether the server of another member may accept writes.</summary>
internal static class OtherWriters
{
    /// <summary>
    /// If no WAL arrives for this long, the primary is presumed dead even though this replica is still connected to it.
    /// A quarter of <c>ttl</c> is used instead if that is shorter.
    /// </summary>
    private static readonly TimeSpan MaxWalIdleTime = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Checks that no other member is a primary. A member's poll response takes precedence over its member key.
    /// </summary>
    /// <param name="deposed">A member to ignore, because it can acknowledge no commit after the promotion.</param>
    public static Reason? CheckOtherPrimaries(NodeView view, NodeName deposed = default)
    {
        var responses = Eligibility.GetFreshResponses(view).ToDictionary(peer => peer.Name, peer => peer.Answer);
        var fromResponses = responses.Where(peer => !peer.Value.InRecovery).Select(peer => peer.Key);
        var fromMemberKeys = (view.Cluster?.Members ?? [])
            .Where(member => MayAcceptWrites(view, member) && !responses.ContainsKey(member.Name))
            .Select(member => member.Name);
        var primaries = fromResponses
            .Concat(fromMemberKeys)
            .Where(name => name != view.Self && name != deposed)
            .OrderBy(name => name.Value, StringComparer.Ordinal);
        return primaries.FirstOrDefault() is { IsNone: false } other
            ? new Reason(ReasonId.PeerIsPrimary, new Facts { Node = other })
            : null;
    }

    /// <summary>Checks that the previous primary is not still running without an agent to fence it.</summary>
    public static Reason? CheckIncomingWal(NodeView view)
    {
        if (view.Settings.Standby is not null || HasSteppedDown(view))
        {
            return null;
        }

        return IsReceivingWal(view) || MayRunAsPrimaryWithoutAgent(view) ? ReasonId.StillReceivingWal : null;
    }

    /// <summary>
    /// Returns whether the last leader is this node, is in recovery, or has released the lock and stopped its server.
    /// </summary>
    /// <remarks>
    /// A release alone is not sufficient evidence, because a leader key that was deleted by hand also looks like a
    /// release. The member key of a frozen agent can show a stopped server that has since started.
    /// </remarks>
    private static bool HasSteppedDown(NodeView view)
    {
        if (view.State.Dcs.Loss is not { } loss || MayStreamFromEarlierPrimary(view, loss.Leader))
        {
            return false;
        }

        var response = Candidates.GetReading(view, loss.Leader)?.Response;
        var isDown =
            view.Cluster?.FindMember(loss.Leader) is { IsRunning: false, IsUnreadable: false }
            || response is PeerResponse.Unreachable { Failure: PeerFailure.NoPosition };
        var isStillSendingWal = IsStreamingFrom(view, loss.Leader) && view.State.LastWalChange?.Since > loss.At;
        return loss.Leader == view.Self
            || response is PeerResponse.Answered { InRecovery: true }
            || (loss.Cause == LockEndCause.Released && isDown && !isStillSendingWal);
    }

    /// <summary>Returns whether this replica's WAL may come from another server than the last leader's.</summary>
    /// <remarks>
    /// If the last leader released the lock without being promoted, that server may be the previous primary, which is
    /// still running. An upstream standby relays such WAL only while it streams itself. An upstream that has not
    /// responded is suspected unless this replica is meant to stream from it.
    /// </remarks>
    private static bool MayStreamFromEarlierPrimary(NodeView view, NodeName lastLeader) =>
        view.State.Server.AppliedConfiguration?.Follow is { } upstream
        && view.Sql() is { IsStreaming: true }
        && Candidates.GetReading(view, upstream.Name)?.Response switch
        {
            PeerResponse.Answered { InRecovery: true } standby => standby.IsStreaming,
            _ => upstream.Name != lastLeader && upstream.Name != view.Settings.Tags.ReplicateFrom,
        };

    private static bool Follows(NodeView view, NodeName upstream) =>
        view.State.Server.AppliedConfiguration?.Follow?.Name == upstream;

    private static bool IsStreamingFrom(NodeView view, NodeName upstream) =>
        Follows(view, upstream) && view.Sql() is { IsStreaming: true };

    /// <summary>Returns whether the member key shows a primary that might be accepting writes.</summary>
    /// <remarks>
    /// A <c>stopping</c> primary is harmless in a switchover, because it stops before the lock is released. But a
    /// primary that was running when it lost the lock might still accept writes while it is being fenced.
    /// </remarks>
    private static bool MayAcceptWrites(NodeView view, Member member)
    {
        var wasRunning = view.State.Dcs.LastWithLeader?.FindMember(member.Name) is { IsRunning: true };
        var isBeingFenced = wasRunning && view.At < view.State.Dcs.Loss?.At + view.Settings.RetryTimeout;
        return member.IsActivePrimary
            || (isBeingFenced && member is { HasPrimaryRole: true, State: PostgresState.Stopping });
    }

    private static bool IsReceivingWal(NodeView view)
    {
        var idleTime = TimeSpan.FromTicks(Math.Min(MaxWalIdleTime.Ticks, view.Settings.Ttl.Ticks / 4));
        return view.Sql() is { IsStreaming: true } sql
            && view.State.LastWalChange is { } lastChange
            && sql.QueriedAt < lastChange.Since + idleTime;
    }

    /// <summary>
    /// Returns whether the agent of the last leader is down while its PostgreSQL may still run as primary.
    /// </summary>
    /// <remarks>
    /// The server's own response decides. Without one, the replication connections are the evidence: a refused
    /// connection to the agent shows that the host is up, and that host would have closed them if PostgreSQL had
    /// exited. A hung WAL receiver would not notice that, so it shows nothing either way.
    /// </remarks>
    private static bool MayRunAsPrimaryWithoutAgent(NodeView view)
    {
        if (
            view.State.Dcs.Loss is not { Leader: var leader }
            || Candidates.GetReading(view, leader)?.Response
                is not PeerResponse.Unreachable { Failure: PeerFailure.Refused } response
        )
        {
            return false;
        }

        var wasPrimary = view.State.Dcs.LastWithLeader?.LeaderMember is { HasPrimaryRole: true };
        var isConnected = IsStreamingFrom(view, leader);
        return response.Server switch
        {
            RemoteServerState.Primary => true,
            RemoteServerState.Standby => false,

            // A firewall or a proxy can refuse new connections to a server that still runs.
            RemoteServerState.Stopped => wasPrimary && HasWorkingWalReceiver(view, isConnected),
            _ => wasPrimary && (isConnected || IsPeerConnected()),
        };

        bool IsPeerConnected() =>
            GetDirectlyStreamingPeers(view).Any(peer => !(Follows(view, leader) && peer.Answer.IsWalReceiverHung));
    }

    /// <summary>Returns whether a replica streams, and its agent has checked that the WAL receiver runs.</summary>
    private static bool HasWorkingWalReceiver(NodeView view, bool isConnected) =>
        (isConnected && !view.State.WriteHealth.HasFault)
        || GetDirectlyStreamingPeers(view)
            .Where(peer => !MayBeCutOff(view, peer.Name, peer.Answer.Position))
            .Any(peer => !peer.Answer.HasWriteFault && view.Cluster?.FindMember(peer.Name) is { RunsHaAgent: true });

    /// <summary>
    /// Returns whether a replica is behind this node, and has received no WAL since the last position that it published
    /// under the old leader. A replica that is cut off from the server misses its exit, and still reports streaming.
    /// </summary>
    private static bool MayBeCutOff(NodeView view, NodeName replica, Lsn position)
    {
        var hasAdvanced =
            view.State.Dcs.LastWithLeader?.FindMember(replica) is { Position.IsKnown: true } earlier
            && position > earlier.Position;
        return position < view.Position() && !hasAdvanced;
    }

    private static IEnumerable<(NodeName Name, PeerResponse.Answered Answer)> GetDirectlyStreamingPeers(
        NodeView view
    ) =>
        Eligibility
            .GetFreshResponses(view)
            .Where(peer => peer.Answer is { IsStreaming: true, Tags.ReplicateFrom.IsNone: true });
}
