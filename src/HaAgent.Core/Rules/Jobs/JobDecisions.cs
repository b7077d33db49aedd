using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Requests;
using HaAgent.Core.Rules.Sync;
using HaAgent.Core.State.Server;
using static HaAgent.Core.Decisions.Decision;

namespace HaAgent.Core.Rules.Jobs;

/// <summary>
/// Builds the decisions that start a primary or a repair, with the checks and timeouts that all rules share.
/// </summary>
internal static class JobDecisions
{
    /// <summary>
    /// Decides how to start the stopped server as primary. The lease must last long enough, the lease guard must be
    /// running (except during a pause), and the checks of <see cref="WriteGate"/> must pass.
    /// </summary>
    /// <param name="view">The current view.</param>
    /// <param name="timeout">How long the start may take.</param>
    /// <param name="label">The name of the job in the log and the REST API.</param>
    /// <param name="reason">The reason to report if the server is started as primary.</param>
    /// <returns>
    /// The decision to start the server, or what to do instead if a condition is not met. In a standby cluster, the
    /// checks are skipped and the server is started as a standby.
    /// </returns>
    public static Decision StartPrimary(
        NodeView view,
        TimeSpan timeout,
        string label,
        Reason reason,
        JobPurpose purpose = JobPurpose.Other
    )
    {
        if (view.Settings.Standby is not null)
        {
            return new StartJob(
                new JobSpec.StartReplica(view.GetUpstream(), timeout, label),
                ReasonId.StartAsStandbyLeader
            );
        }

        if (view.IsGuardStarting() && !view.IsPaused())
        {
            return new Wait(ReasonId.GuardStarting);
        }

        var precedingStep = WaitIfLeaseEndsSoon(view) ?? WriteGate.CheckBeforeStart(view);
        if (precedingStep is not null)
        {
            return precedingStep;
        }

        var notAfter = view.State.Leadership.Authority.FenceAt;
        return new StartJob(
            new JobSpec.StartPrimary(
                notAfter,
                timeout,
                label,
                view.GetExpectedDirectory(),
                SyncPolicy.GetStandbyNamesForRestart(view)
            )
            {
                Purpose = purpose,
            },
            reason
        );
    }

    /// <summary>
    /// Checks that enough of the lease remains. Otherwise the server would be fenced as soon as it became writable.
    /// </summary>
    /// <returns>A decision to wait for the next renewal of the lease, or null if enough time is left.</returns>
    public static Decision? WaitIfLeaseEndsSoon(NodeView view)
    {
        var authority = view.State.Leadership.Authority;
        return view.At >= authority.FenceAt
            ? new Wait(new Reason(ReasonId.LeaseTooShortToStart, new Facts { Deadline = authority.Until }))
            : null;
    }

    /// <summary>
    /// Builds the decision to start a repair: a job that checks, changes or creates the data directory.
    /// </summary>
    /// <returns>The decision, or null during the backoff after a failed repair.</returns>
    public static Decision? StartRepair(NodeView view, JobSpec job, Reason reason) =>
        view.IsBackingOff(view.State.Server.RepairFailedAt) ? null : new StartJob(job, reason);

    /// <summary>Returns a decision to wait until the backoff after a failed repair is over.</summary>
    public static Decision WaitForRepairBackoff(NodeView view, Reason reason) =>
        new Wait(reason, view.State.Server.RepairFailedAt + view.Settings.LoopWait);

    /// <summary>Returns the timeout for a start as primary, or for the start that completes a restart.</summary>
    public static TimeSpan GetStartTimeout(NodeView view)
    {
        if (view.State.Procedure is Restart { Timeout: { } requestedTimeout })
        {
            return requestedTimeout;
        }

        return view.Settings.PrimaryStartTimeout > TimeSpan.Zero
            ? view.Settings.PrimaryStartTimeout
            : view.Settings.PgCtlTimeout;
    }

    /// <summary>
    /// Returns <c>primary_stop_timeout</c>, or null if it is not set. As in Patroni, the setting applies only in
    /// synchronous mode.
    /// </summary>
    public static TimeSpan? GetStopTimeout(NodeView view) =>
        view.Settings.Sync.IsOn && view.Settings.PrimaryStopTimeout > TimeSpan.Zero
            ? view.Settings.PrimaryStopTimeout
            : null;

    /// <summary>
    /// Returns the job label for a start as standby. The label mentions a failure only if the server stopped
    /// unexpectedly.
    /// </summary>
    public static string GetStandbyStartLabel(NodeView view)
    {
        if (view.State.Procedure is Switchover)
        {
            return "starting after demotion";
        }

        return view.State.Server.IsStopExpected ? "starting PostgreSQL as a standby" : "restarting after failure";
    }
}
