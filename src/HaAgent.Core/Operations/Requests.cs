using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Operations;

/// <summary>An operator waits for an answer: admitted, or refused with the sentence that tools know.</summary>
internal static class Requests
{
    public static readonly ImmutableArray<Rule> Rules = [new("Q50", v => v.Requests.FirstOrDefault(request =>
                !request.Admitted
            )
                is { } next
                ? Judge(v, next) switch
                {
                    Verdict.Refused refused => new Refuse(
                        next.Id,
                        refused.Code,
                        refused.Text,
                        new(ReasonId.RequestRefused, new() { Text = refused.Text })
                    ),
                    Verdict.AskFirst ask when v.State.Peers.AskingSince is null => new AskPeers(
                        ask.Peers,
                        Candidates.Timeout,
                        ReasonId.RequestCheckPeers
                    ),
                    Verdict.CancelJobFirst when v.Job is { } job && next.Request is OperatorRequest.CheckPromotion =>
                        new CancelJob(job.Id, new(ReasonId.PromotionCheckCancelsJob, new() { Text = job.Label })),
                    Verdict.CancelJobFirst when v.Job is { } job => new CancelJob(
                        job.Id,
                        new(ReasonId.ReinitCancelsJob, new() { Text = job.Label })
                    ),
                    Verdict.Admitted when next.Request is OperatorRequest.Promise { To: var leader } => new Admit(
                        next.Id,
                        new(ReasonId.PromiseAdmitted, new() { Node = leader })
                    ),
                    Verdict.Admitted => new Admit(next.Id, ReasonId.RequestAdmitted),
                    _ => null,
                }
                : null)];

    private static Verdict Judge(NodeView v, RequestView next) =>
        next.Request switch
        {
            OperatorRequest.Reload => new Verdict.Admitted(),
            OperatorRequest.ScheduleRestart => Schedule.JudgePlan(v),
            OperatorRequest.CancelRestart => Schedule.JudgeCancellation(v),
            OperatorRequest.Promise promise => PromiseToLeader.Judge(v, promise.To),
            _ when v.StoreIsSilent() => new Verdict.Refused(503, "DCS is not accessible"),
            OperatorRequest.Reinitialize reinit => Reinitialization.Judge(v, reinit.Force),
            OperatorRequest.Restart restart => Restart.Judge(v, restart.Filter),
            OperatorRequest.CheckPromotion => PromotionCheck.Judge(v),
            _ => SwitchoverChecks.Judge(v, next),
        };

    /// <summary>What is under way with the local server, as tools know it; null: nothing.</summary>
    /// <param name="force">For a new copy that does not wait for a restart or for another new copy.</param>
    public static Verdict? WhyBusy(NodeView v, bool force = false)
    {
        if (v.Job is { CancelRequested: true })
        {
            return new Verdict.NotYet();
        }

        var busy =
            v.Job is { } job ? job.Label
            : v.State.Server.IsBeingFenced ? "demote"
            : force && v.State.Operation is Reinitialization or Restart { IsStopped: true } ? null
            : v.State.Operation?.Label;
        return busy is null ? null : new Verdict.Refused(503, $"{busy} already in progress");
    }
}
