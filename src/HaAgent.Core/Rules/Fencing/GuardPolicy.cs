using HaAgent.Core.Node;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;

namespace HaAgent.Core.Rules.Fencing;

/// <summary>
/// Computes the command for the lease guard, the separate process that stops PostgreSQL if the agent misses its
/// deadline.
/// </summary>
internal static class GuardPolicy
{
    /// <summary>Returns the command to send to the guard after each iteration of the HA loop.</summary>
    public static LeaseGuardCommand GetCommand(NodeView view)
    {
        if (view.Guard.HasFired)
        {
            var isServerGone = view.Guard.IsServerGone && view.IsStoppedAndIdle();
            var isLockReleased = view.Cluster is not null && !view.HasLeaderKey();
            return isServerGone && isLockReleased ? new LeaseGuardCommand.Reset() : new LeaseGuardCommand.NoChange();
        }

        if (view.State.Server.IsBeingFenced)
        {
            return new LeaseGuardCommand.NoChange(); // Fencing disarms the guard once no client backend is left.
        }

        // Withdraw this agent's own deadline. An inherited one protects the cluster to which the server belongs.
        if (view.IsRunningUnrelatedServer() && !view.State.HasInheritedDeadline)
        {
            return new LeaseGuardCommand.Disarm();
        }

        return view.MayBeWritable() || view.Job?.Spec is JobSpec.StartPrimary or JobSpec.Promote
            ? GetCommandForPrimary(view)
            : new LeaseGuardCommand.Disarm(RequireNoServerProcesses: !view.IsRunning());
    }

    /// <summary>
    /// Returns the command for a server that may be writable, or is about to be promoted or started as primary.
    /// </summary>
    public static LeaseGuardCommand GetCommandForPrimary(NodeView view) =>
        view.Authority switch
        {
            WriteAuthority.Bootstrap => new LeaseGuardCommand.Disarm(),

            // Without the DCS, the pause is known only from the cached configuration and may have ended long ago. So
            // disarm the guard only while the DCS is available.
            WriteAuthority.Pause => view.Cluster is not null
                ? new LeaseGuardCommand.Disarm()
                : new LeaseGuardCommand.NoChange(),
            WriteAuthority.None => new LeaseGuardCommand.NoChange(), // The previous deadline still applies.
            WriteAuthority.FailsafePromises promises => new LeaseGuardCommand.Arm(
                promises.GuardAt,
                promises.Until,
                LeaseId.None
            ),
            var authority => new LeaseGuardCommand.Arm(
                authority.GuardAt,
                authority.Until,
                view.State.Leadership.LeaseId
            ),
        };
}
