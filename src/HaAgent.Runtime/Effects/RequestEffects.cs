using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Rules.Requests;
using HaAgent.Core.State.Requests;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.Ports;
using HaAgent.Runtime.Requests;

namespace HaAgent.Runtime.Effects;

/// <summary>
/// Executes or rejects operator requests as the rules decide, and responds when each request has finished.
/// </summary>
internal sealed class RequestEffects(
    IDcs dcs,
    ISettingsSource settings,
    RequestQueue queue,
    FailsafeEffects failsafe,
    JobRunner jobs,
    LoopServices loop
)
{
    private static readonly TimeSpan LeaderChangeTimeout = TimeSpan.FromMinutes(5);

    /// <summary>
    /// The requests that were written to <c>/failover</c> and have not finished. Each maps to the member that was the
    /// leader when the request was admitted.
    /// </summary>
    private readonly Dictionary<PendingRequest, NodeName> _leaderChangeRequests = [];

    /// <summary>The unfinished requests whose job was aborted, each with the reason for its response.</summary>
    private readonly Dictionary<PendingRequest, string> _abortDetails = [];

    /// <summary>The last request that started a job.</summary>
    private (PendingRequest Request, RequestPlan.Run Plan)? _jobRequest;

    public void Admit(NodeView view, long id)
    {
        // Skip a request that the client has withdrawn: that client expects nothing to happen.
        if (FindPending(id) is { } pending && pending.Admit())
        {
            loop.Background.Track(pending.FailOnExceptionAsync(loop.Faults, () => ExecuteAsync(view, pending)));
        }
    }

    public void Reject(Decision.RejectRequest rejection) =>
        FindPending(rejection.RequestId)?.Reject(rejection.Outcome, rejection.Text);

    /// <summary>Responds to the request that started the job, if any.</summary>
    public void OnJobEnded(JobSpec job, JobResult result)
    {
        if (_jobRequest is { } started && ReferenceEquals(started.Plan.Job, job))
        {
            var (outcome, text) = started.Plan.Respond(result);
            started.Request.Finish(outcome, text);
        }

        if (result is JobResult.Aborted { PassedOver.IsEmpty: true } aborted)
        {
            IEnumerable<PendingRequest> requests =
                job is JobSpec.StopForRestart
                    ? queue.GetPending().Where(IsAdmittedRestart)
                    : _leaderChangeRequests.Keys;
            foreach (var pending in requests)
            {
                _abortDetails[pending] = aborted.Detail;
            }
        }
    }

    /// <summary>
    /// Responds to restart, switchover and failover requests that have finished or timed out. Called in each iteration
    /// of the HA loop.
    /// </summary>
    public void CompleteFinishedRequests(NodeView view)
    {
        CompleteRestarts(view);
        foreach (var (pending, leader) in _leaderChangeRequests)
        {
            var result = view.Cluster is { } cluster
                ? RequestResults.ForLeaderChange(cluster, pending.Request, leader)
                : null;
            if (result is { } response)
            {
                _leaderChangeRequests.Remove(pending);
                Finish(pending, response.Outcome, response.Text);
            }
            else if (view.At - pending.ReceivedAt > LeaderChangeTimeout)
            {
                // The client has timed out by now, so stop tracking the request.
                _leaderChangeRequests.Remove(pending);
                Finish(pending, RequestOutcome.Failed, "status unknown: the request did not finish within 5 minutes");
            }
        }
    }

    /// <summary>Executes an admitted request. The response texts in this method are Patroni's wording.</summary>
    private async Task ExecuteAsync(NodeView view, PendingRequest pending)
    {
        switch (pending.Request)
        {
            case OperatorRequest.Reload:
                settings.ReloadLocal();
                pending.Finish(RequestOutcome.Scheduled, "reload scheduled");
                break;
            case OperatorRequest.Switchover { At: { } at } scheduled:
                var record = FailoverRecord.Write(
                    scheduled.Leader,
                    scheduled.Candidate,
                    at,
                    scheduled.AllowSlotLoss,
                    scheduled.Site
                );
                await ScheduleSwitchoverAsync(view, pending, record);
                break;
            case OperatorRequest.Switchover switchover:
                await RequestLeaderChangeAsync(
                    view,
                    pending,
                    FailoverRecord.Write(
                        switchover.Leader,
                        switchover.Candidate,
                        scheduledAt: null,
                        switchover.AllowSlotLoss,
                        switchover.Site
                    )
                );
                break;
            case OperatorRequest.Failsafe failsafeRequest:
                failsafe.GivePromise(pending, failsafeRequest);
                break;
            case OperatorRequest.Failover failover:
                await RequestLeaderChangeAsync(
                    view,
                    pending,
                    FailoverRecord.Write(
                        NodeName.None,
                        failover.Candidate,
                        scheduledAt: null,
                        allowDataLoss: failover.AllowDataLoss
                    )
                );
                break;

            default:
                Execute(pending, RequestAdmission.Plan(view, pending.Id, pending.Request));
                break;
        }
    }

    private void Execute(PendingRequest pending, RequestPlan? plan)
    {
        Invariant.Check(plan is not null, "every request has an effect");
        if (plan is RequestPlan.Run run)
        {
            _jobRequest = (pending, run);
            jobs.Start(run.Job);
        }
        else if (plan is RequestPlan.Apply apply)
        {
            loop.Node.Apply(apply.Event);
            if (apply.Response is { } response)
            {
                pending.Finish(response.Outcome, response.Text);
            }
        }
    }

    /// <summary>
    /// Responds to the restart requests that have finished. A restart request has no timeout, because a shutdown can
    /// take arbitrarily long.
    /// </summary>
    private void CompleteRestarts(NodeView view)
    {
        foreach (var pending in queue.GetPending())
        {
            if (IsAdmittedRestart(pending) && (view.State.Procedure as Restart)?.RequestId != pending.Id)
            {
                var restartOutcome =
                    view.State.LastProcedure is Restart { Outcome: { } ended } last && last.RequestId == pending.Id
                        ? ended
                        : RestartOutcome.Failed;
                var (outcome, text) = RequestResults.ForRestart(restartOutcome);
                Finish(pending, outcome, text);
            }
        }
    }

    private static bool IsAdmittedRestart(PendingRequest pending) =>
        pending is { IsAdmitted: true, Request: OperatorRequest.Restart };

    private void Finish(PendingRequest pending, RequestOutcome outcome, string text) =>
        pending.Finish(outcome, _abortDetails.Remove(pending, out var detail) ? $"{text}: {detail}" : text);

    private async Task ScheduleSwitchoverAsync(NodeView view, PendingRequest pending, string value)
    {
        var outcome = await WriteFailoverKeyAsync(view, value);
        pending.Finish(
            outcome == WriteOutcome.Written ? RequestOutcome.Scheduled : RequestOutcome.Failed,
            outcome == WriteOutcome.Written ? "Switchover scheduled" : DescribeFailure(outcome)
        );
    }

    private async Task RequestLeaderChangeAsync(NodeView view, PendingRequest pending, string record)
    {
        var outcome = await WriteFailoverKeyAsync(view, record);
        if (outcome == WriteOutcome.Written)
        {
            _leaderChangeRequests[pending] = view.Cluster?.LeaderName ?? NodeName.None;
        }
        else
        {
            pending.Finish(RequestOutcome.Failed, DescribeFailure(outcome));
        }

        loop.Node.Wake();
    }

    /// <summary>
    /// Writes <c>/failover</c> only if the key is unchanged since the request was admitted. Another member may have
    /// admitted a request at the same time.
    /// </summary>
    private Task<WriteOutcome> WriteFailoverKeyAsync(NodeView view, string value) =>
        dcs.WriteAsync(
            DcsRecord.Failover,
            value,
            view.Cluster?.Failover.Version,
            view.At + view.Settings.RetryTimeout,
            CancellationToken.None
        );

    /// <summary>
    /// Returns the error text for a failed write. An unconfirmed write may have succeeded, in which case the request
    /// will still be executed.
    /// </summary>
    private static string DescribeFailure(WriteOutcome outcome) =>
        outcome == WriteOutcome.Conflict
            ? "another switchover or failover already in progress"
            : "The DCS did not confirm the request, but it may still be executed. Check GET /cluster before retrying";

    private PendingRequest? FindPending(long id) => Array.Find(queue.GetPending(), pending => pending.Id == id);
}
