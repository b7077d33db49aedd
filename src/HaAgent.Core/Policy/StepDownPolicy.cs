using System.Collections.Immutable;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Server;

namespace HaAgent.Core.Policy;

/// <summary>Decides whether a leader whose server cannot take writes should fail over to another member.</summary>
/// <remarks>See docs/adr/0038-write-probe.md.</remarks>
internal static class StepDownPolicy
{
    /// <summary>Returns whether the last voluntary failover is more recent than the minimum interval.</summary>
    public static bool IsTooSoon(NodeView view) =>
        view.State.LastVoluntaryFailover is { } last && view.At < last.SeenAt + view.Settings.StepDown.MinInterval;

    /// <summary>Returns whether this node should step down now, provided that it has a successor.</summary>
    public static bool IsDue(NodeView view) =>
        view.State.WriteHealth.HasFault && view.HoldsLock() && FindDelay(view) is null;

    /// <summary>Describes the fault and, on the leader, what follows from it.</summary>
    /// <returns>The reason for the log and for <c>haagentctl list</c>; null if there is no fault.</returns>
    public static Reason? Describe(NodeView view)
    {
        if (!view.State.WriteHealth.HasFault)
        {
            return null;
        }

        if (!view.HasValidAuthority())
        {
            return CreateReason(view, ReasonId.WriteProbeFailed);
        }

        var delay = FindDelay(view);
        if (delay == ReasonId.WriteFaultTooSoon && view.State.LastVoluntaryFailover is { } last)
        {
            var interval = view.Settings.StepDown.MinInterval;
            var facts = new Facts
            {
                Text = view.State.WriteHealth.Description,
                OtherText = FormattableString.Invariant($"{interval.TotalSeconds:0} s"),
                Remaining = last.SeenAt + interval - view.At,
            };
            return new Reason(ReasonId.WriteFaultTooSoon, facts);
        }

        var peers = Candidates.GetSwitchoverTargets(view);
        var wasPolled = peers.All(peer =>
            view.At < Candidates.GetReading(view, peer.Name)?.PolledAt + view.Settings.UnwritableTimeout
        );
        var lacksSuccessor = wasPolled && !HasSuccessor(view, peers);
        return CreateReason(
            view,
            delay ?? (lacksSuccessor ? ReasonId.WriteFaultWithoutCandidate : ReasonId.WriteProbeFailed)
        );
    }

    public static Reason CreateReason(NodeView view, ReasonId id) =>
        new(id, new Facts { Text = view.State.WriteHealth.Description, Remaining = view.Settings.UnwritableTimeout });

    /// <summary>Returns whether the last poll shows that a healthy member would win an election.</summary>
    /// <param name="peers">The members that could be elected.</param>
    public static bool HasSuccessor(NodeView view, ImmutableArray<PeerAddress> peers)
    {
        var responses = peers
            .Select(peer =>
                (peer.Name, Response: Candidates.GetReading(view, peer.Name)?.Response as PeerResponse.Answered)
            )
            .Where(peer => peer.Response is { InRecovery: true, Position.IsKnown: true })
            .ToDictionary(peer => peer.Name, peer => peer.Response!.Position); // The filter excludes null.

        // Only a member with the highest position can win, because the others yield to it.
        var highest = responses.Values.Aggregate(Lsn.Unknown, (left, right) => Lsn.Max(left, right));
        return Candidates
                .GetPeersAbleToTakeOver(view, peers, Lsn.Unknown)
                .Any(name => responses.GetValueOrDefault(name) == highest)
            && SyncElection.HasQuorumAmong(view, responses.Keys);
    }

    /// <summary>Returns why the fault does not cause a failover yet, whether or not there is a successor.</summary>
    private static ReasonId? FindDelay(NodeView view)
    {
        if (!view.Settings.StepDown.IsEnabled)
        {
            return ReasonId.WriteFaultFailoverDisabled;
        }

        if (view.IsPaused())
        {
            return ReasonId.WriteFaultInPause;
        }

        if (IsTooSoon(view))
        {
            return ReasonId.WriteFaultTooSoon;
        }

        // Do not wait if the server is already stopped and its start would hang.
        var health = view.State.WriteHealth;
        var cannotStart = health.Fault == WriteFault.DiskHung && view.IsStoppedAndIdle();
        return cannotStart || health.FailingFor >= view.Settings.UnwritableTimeout
            ? null
            : ReasonId.WriteFaultAwaitsTimeout;
    }
}
