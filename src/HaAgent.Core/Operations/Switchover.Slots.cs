using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Operations;

/// <content>A switchover keeps the permanent logical slots. A manual failover goes where the operator says.</content>
public sealed partial record Switchover
{
    private static ClearFailover? RefuseSlotLoss(NodeView v)
    {
        if (Asked(v) is not { IsSwitchover: true, AllowSlotLoss: false } request)
        {
            return null;
        }

        return SlotCopies.Required(v).WhyRefused(HealthyCandidates(v, request)) is { } why
            ? new ClearFailover(request.Version, new(ReasonId.RequestLosesSlots, new() { Text = why }))
            : null;
    }

    private static NameCandidate? NameCandidateWithSlots(NodeView v)
    {
        if (Asked(v) is not { IsSwitchover: true, Candidate.IsNobody: true } request)
        {
            return null;
        }

        var required = SlotCopies.Required(v);
        var best = HealthyCandidates(v, request)
            .OrderBy(required.Rank)
            .ThenByDescending(name => AnswerOf(v, name).Tags.FailoverPriority)
            .ThenByDescending(name => AnswerOf(v, name).Position)
            .FirstOrDefault();
        return !best.IsNobody && Successors(v, request).Any(other => required.Rank(other.Name) > required.Rank(best))
            ? new NameCandidate(best, new(ReasonId.RequestCandidateChosen, new() { Node = best }))
            : null;
    }

    private static NodeName[] HealthyCandidates(NodeView v, FailoverRequest request) =>
        [.. Candidates.Able(v, Successors(v, request), default).Where(name => SharesHistory(v, name))];

    private static PeerAnswer.Answered AnswerOf(NodeView v, NodeName healthy) =>
        (PeerAnswer.Answered)Candidates.Of(v, healthy)!.Answer; // a healthy candidate has answered
}
