using System.Collections.Immutable;
using HaAgent.Core.Node;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Operations;

/// <summary>Admits or rejects the requests that arrive through the REST API.</summary>
internal static class Requests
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
        if (view.Requests.FirstOrDefault(request => !request.Admitted) is not { } next)
        {
            return null;
        }

        return RequestAdmission.Evaluate(view, next) switch
        {
            Verdict.Refused refusal => Reject(next, refusal),
            Verdict.AskFirst poll when view.State.Peers.AskingSince is null => new AskPeers(
                poll.Peers,
                Candidates.Timeout,
                ReasonId.RequestCheckPeers
            ),
            Verdict.CancelJobFirst when view.Job is { } job => CancelJobFor(next, job),
            Verdict.Admitted => Accept(next),
            _ => null,
        };
    }

    private static Refuse Reject(RequestView request, Verdict.Refused refusal)
    {
        var reason = new Reason(ReasonId.RequestRefused, new Facts { Text = refusal.Text });
        return new Refuse(request.Id, refusal.Code, refusal.Text, reason);
    }

    private static CancelJob CancelJobFor(RequestView request, JobView job)
    {
        var reasonId =
            request.Request is OperatorRequest.CheckPromotion
                ? ReasonId.PromotionCheckCancelsJob
                : ReasonId.ReinitCancelsJob;
        return new CancelJob(job.Id, new Reason(reasonId, new Facts { Text = job.Label }));
    }

    private static Admit Accept(RequestView request) =>
        request.Request is OperatorRequest.Promise { To: var leader }
            ? new Admit(request.Id, new Reason(ReasonId.PromiseAdmitted, new Facts { Node = leader }))
            : new Admit(request.Id, ReasonId.RequestAdmitted);
}
