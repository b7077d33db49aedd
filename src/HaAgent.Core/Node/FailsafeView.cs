using System.Collections.Immutable;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;

namespace HaAgent.Core.Node;

/// <summary>
/// The timing and the restrictions of <c>failsafe_mode</c>, in which a primary keeps running without the DCS as long as
/// all members promise not to become leader.
/// </summary>
/// <remarks>See docs/adr/0022-failsafe-mode.md.</remarks>
internal static class FailsafeView
{
    /// <summary>The longest time to wait for the members' acknowledgements.</summary>
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(2);

    /// <summary>Returns this node's failsafe promise, or null if it has none that is still valid.</summary>
    public static Promise? Promised(this NodeView view) =>
        view.State.Failsafe.Promise is { } promise && view.At < promise.Until ? promise : null;

    /// <summary>
    /// Returns whether positions come from failsafe requests, because this node or the leader cannot reach the DCS and
    /// the values there are stale.
    /// </summary>
    public static bool GoesByMembers(NodeView view) =>
        view.StoreIsSilent() || (view.Unlocked() && view.Promised() is not null);

    /// <summary>Checks whether another leader may be running in failsafe mode.</summary>
    /// <returns>The reason why this node must not acquire or keep the lock, or null.</returns>
    public static Reason? WhyBound(NodeView view)
    {
        if (view.Promised() is { } promise)
        {
            return new Reason(ReasonId.HasPromised, new Facts { Node = promise.To, At = promise.Until });
        }

        return view.State.Failsafe.IsUnlisted ? ReasonId.NotInFailsafe : null;
    }

    /// <summary>Returns when to send the next failsafe request, or null if none is needed.</summary>
    /// <remarks>
    /// With a lease, the request is sent halfway between the first missed renewal and the fencing deadline. A short DCS
    /// outage then does not bind the members by a promise, and there is still time for a retry.
    /// </remarks>
    public static Instant? AskAt(NodeView view)
    {
        if (
            !NeedsFailsafe(view)
            || view.State.Failsafe is not { AskingSince: null, Listed: { } listed }
            || !listed.ContainsKey(view.Self.Value)
        )
        {
            return null;
        }

        return view.State.Leadership.Authority switch
        {
            NodeAuthority.Lease { Times: var times } => Instant.Max(
                view.State.Failsafe.AskAgainAt,
                Renewed(times) + ((times.FenceAt - Renewed(times)) / 2)
            ),
            NodeAuthority.Consent { Times: var times } => Instant.Max(view.State.Failsafe.AskAgainAt, Renewed(times)),
            _ => null,
        };

        Instant Renewed(LeaseTimes times) =>
            times.SentAt + times.RenewEvery(view.Settings.LoopWait, view.Settings.RetryTimeout);
    }

    /// <summary>
    /// Returns the other members in <c>/failsafe</c>. A member that is not listed there does not become leader.
    /// </summary>
    public static ImmutableArray<PeerAddress> Others(NodeView view) =>
        [
            .. from member in view.State.Failsafe.Listed ?? ImmutableSortedDictionary<string, string>.Empty
            where member.Key != view.Self.Value
            select new PeerAddress(new NodeName(member.Key), member.Value),
        ];

    /// <summary>
    /// Returns the timeout of a failsafe request, which is at most a quarter of the remaining write authority.
    /// </summary>
    public static TimeSpan Timeout(NodeView view)
    {
        var quarter = (view.Authority.Until - view.At) / 4;
        return quarter < Longest ? quarter : Longest;
    }

    private static bool NeedsFailsafe(NodeView view)
    {
        // An operation such as a switchover needs the lease itself; failsafe mode cannot replace it.
        if (!view.Settings.Failsafe || view.Paused() || view.State.Operation is not null)
        {
            return false;
        }

        var isBeingStopped = view.Guard.Fired || view.State.Server.IsBeingFenced;
        return view.MayBeWritable() && !isBeingStopped && !view.LeaderIsAnother();
    }
}
