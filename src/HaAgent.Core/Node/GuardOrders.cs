using HaAgent.Core.Leadership;
using HaAgent.Core.Server;

namespace HaAgent.Core.Node;

/// <summary>
/// Computes the command for the lease guard, the separate process that stops PostgreSQL if the agent misses its
/// deadline.
/// </summary>
internal static class GuardOrders
{
    /// <summary>Returns the command to send after each cycle of the HA loop.</summary>
    public static GuardOrder For(NodeView view)
    {
        if (view.Guard.Fired)
        {
            var isServerGone = view.Guard.NothingRuns && view.NothingComesUp();
            var isLockReleased = view.Cluster is not null && !view.HasKey();
            return isServerGone && isLockReleased ? new GuardOrder.Reset() : new GuardOrder.Leave();
        }

        if (view.State.Server.IsBeingFenced)
        {
            return new GuardOrder.Leave(); // Fencing disarms the guard once no client backend is left.
        }

        return view.MayBeWritable() || view.Job is { Spec: JobSpec.StartPrimary or JobSpec.Promote }
            ? ToBecomeWritable(view)
            : new GuardOrder.Disarm(OnlyIfNothingRuns: !view.Running());
    }

    /// <summary>Returns the command to send before a promotion or a start as primary.</summary>
    public static GuardOrder ToBecomeWritable(NodeView view) =>
        view.Authority switch
        {
            NodeAuthority.Bootstrap => new GuardOrder.Disarm(),

            // Without the DCS, the pause is known only from the cached configuration and may have ended long ago.
            NodeAuthority.Pause => view.Cluster is not null ? new GuardOrder.Disarm() : new GuardOrder.Leave(),
            NodeAuthority.None => new GuardOrder.Leave(), // The previous deadline still applies.
            NodeAuthority.Consent consent => new GuardOrder.Arm(consent.GuardAt, consent.Until, LeaseId: 0),
            var authority => new GuardOrder.Arm(authority.GuardAt, authority.Until, view.State.Leadership.LeaseId),
        };
}
