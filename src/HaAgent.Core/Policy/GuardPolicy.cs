using HaAgent.Core.Leadership;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Policy;

/// <summary>
/// Computes the command for the lease guard, the separate process that stops PostgreSQL if the agent misses its
/// deadline.
/// </summary>
internal static class GuardPolicy
{
    /// <summary>Returns the command to send after each cycle of the HA loop.</summary>
    public static GuardOrder GetCommand(NodeView view)
    {
        if (view.Guard.HasFired)
        {
            var isServerGone = view.Guard.IsServerGone && view.IsStoppedAndIdle();
            var isLockReleased = view.Cluster is not null && !view.HasLeaderKey();
            return isServerGone && isLockReleased ? new GuardOrder.Reset() : new GuardOrder.NoChange();
        }

        if (view.State.Server.IsBeingFenced)
        {
            return new GuardOrder.NoChange(); // Fencing disarms the guard once no client backend is left.
        }

        return view.MayBeWritable() || view.Job is { Spec: JobSpec.StartPrimary or JobSpec.Promote }
            ? GetCommandForPrimary(view)
            : new GuardOrder.Disarm(OnlyIfNothingRuns: !view.IsRunning());
    }

    /// <summary>Returns the command to send before a promotion or a start as primary.</summary>
    public static GuardOrder GetCommandForPrimary(NodeView view) =>
        view.Authority switch
        {
            WriteAuthority.Bootstrap => new GuardOrder.Disarm(),

            // Without the DCS, the pause is known only from the cached configuration and may have ended long ago. So
            // disarm the guard only while the DCS is available.
            WriteAuthority.Pause => view.Cluster is not null ? new GuardOrder.Disarm() : new GuardOrder.NoChange(),
            WriteAuthority.None => new GuardOrder.NoChange(), // The previous deadline still applies.
            WriteAuthority.FailsafePromises consent => new GuardOrder.Arm(consent.GuardAt, consent.Until, LeaseId: 0),
            var authority => new GuardOrder.Arm(authority.GuardAt, authority.Until, view.State.Leadership.LeaseId),
        };
}
