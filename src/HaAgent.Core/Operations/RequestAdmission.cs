using HaAgent.Core.Node;

namespace HaAgent.Core.Operations;

/// <summary>
/// Decides whether a request from the REST API can be carried out now. The rejection texts are Patroni's where Patroni
/// has one.
/// </summary>
internal static class RequestAdmission
{
    public static Verdict Evaluate(NodeView view, RequestView request) =>
        request.Request switch
        {
            OperatorRequest.Reload => new Verdict.Admitted(),
            OperatorRequest.ScheduleRestart => EvaluateScheduleRestart(view),
            OperatorRequest.CancelRestart => EvaluateCancelRestart(view),
            OperatorRequest.Promise promise => PromiseToLeader.Evaluate(view, promise.To),

            // The remaining requests need a current reading of the DCS.
            _ when view.StoreIsSilent() => new Verdict.Refused(503, "DCS is not accessible"),
            OperatorRequest.Reinitialize reinitialize => Reinitialization.Evaluate(view, reinitialize.Force),
            OperatorRequest.Restart restart => Restart.Evaluate(view, restart.Filter),
            OperatorRequest.CheckPromotion => PromotionCheck.Judge(view),
            _ => SwitchoverChecks.Evaluate(view, request),
        };

    /// <summary>Checks whether a job, fencing, or an operation is in progress on the local server.</summary>
    /// <param name="view">The current view.</param>
    /// <param name="force">
    /// True for a forced reinitialization, which replaces an earlier one or a restart that has already stopped the
    /// server.
    /// </param>
    /// <returns>The verdict for a request that must not run concurrently, or null if the server is idle.</returns>
    public static Verdict? CheckBusy(NodeView view, bool force = false)
    {
        if (view.Job is { CancelRequested: true })
        {
            return new Verdict.NotYet();
        }

        return GetCurrentActivity(view, force) is { } activity
            ? new Verdict.Refused(503, $"{activity} already in progress")
            : null;
    }

    private static string? GetCurrentActivity(NodeView view, bool force)
    {
        if (view.Job is { } job)
        {
            return job.Label;
        }

        if (view.State.Server.IsBeingFenced)
        {
            return "demote";
        }

        var isReplaceable = view.State.Operation is Reinitialization or Restart { IsStopped: true };
        return force && isReplaceable ? null : view.State.Operation?.Label;
    }

    private static Verdict EvaluateScheduleRestart(NodeView view)
    {
        if (view.Paused())
        {
            return new Verdict.Refused(500, "Can't schedule restart in the paused state");
        }

        return view.State.ScheduledRestart is not null
            ? new Verdict.Refused(409, "Another restart is already scheduled")
            : new Verdict.Admitted();
    }

    private static Verdict EvaluateCancelRestart(NodeView view) =>
        view.State.ScheduledRestart is null
            ? new Verdict.Refused(404, "no restarts are scheduled")
            : new Verdict.Admitted();
}
