using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Requests;
using static HaAgent.Core.Decisions.Decision;

namespace HaAgent.Core.Rules.Requests;

/// <summary>Admits or rejects the requests that arrive through the REST API.</summary>
internal static class RequestRules
{
    public static readonly ImmutableArray<Rule> All =
    [
        new(
            "Q50",
            "Admit or reject the oldest waiting request, after polling members or canceling a job if necessary.",
            HandleNextRequest
        ),
    ];

    private static Decision? HandleNextRequest(NodeView view)
    {
        // The primary's write authority depends on a failsafe request, so it must not wait behind a deferred one.
        var waiting = view.Requests.Where(request => !request.IsAdmitted).ToList();
        var next = waiting.Find(request => request.Request is OperatorRequest.Failsafe) ?? waiting.FirstOrDefault();
        if (next is null)
        {
            return null;
        }

        return RequestAdmission.Evaluate(view, next) switch
        {
            AdmissionResult.Rejected rejection => Reject(next, rejection),
            AdmissionResult.PollFirst poll when view.State.Peers.PollingSince is null => new PollPeers(
                poll.Peers,
                Candidates.PollTimeout,
                ReasonId.RequestPollingCandidates
            ),
            AdmissionResult.CancelJobFirst cancel when view.Job is { } job => new CancelJob(
                job.Id,
                new Reason(cancel.Reason, new Facts { Text = job.Label })
            ),
            AdmissionResult.Admitted => Admit(next),
            // The request is evaluated again in a later iteration, for example when the poll in progress has ended.
            AdmissionResult.Deferred or AdmissionResult.PollFirst or AdmissionResult.CancelJobFirst => null,
        };
    }

    private static RejectRequest Reject(RequestView request, AdmissionResult.Rejected rejection)
    {
        var reason = new Reason(ReasonId.RequestRejected, new Facts { Text = rejection.Text });
        return new RejectRequest(request.Id, rejection.Outcome, rejection.Text, reason);
    }

    private static AdmitRequest Admit(RequestView request) =>
        request.Request is OperatorRequest.Failsafe failsafe
            ? new AdmitRequest(
                request.Id,
                new Reason(ReasonId.FailsafeAcknowledged, new Facts { Node = failsafe.Leader })
            )
            : new AdmitRequest(
                request.Id,
                new Reason(ReasonId.RequestAdmitted, new Facts { Text = request.Request.Description })
            );
}
