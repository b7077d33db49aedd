using HaAgent.Core.Reasons;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Election;

/// <summary>Whether the server of one member accepts writes.</summary>
/// <param name="Member"><see cref="NodeName.None"/> for a previous primary whose name is unknown.</param>
/// <param name="Until">When the member can no longer write; null if only a later observation can show that.</param>
internal sealed record WriterAssessment(NodeName Member, WriterEvidence Evidence, Instant? Until = null)
{
    public string Description => Member.IsNone ? "the previous primary" : Member.Value;

    public bool CannotWrite => Evidence >= WriterEvidence.InRecovery;

    /// <summary>Whether the next poll of the member will replace this evidence.</summary>
    public bool NeedsPoll => Evidence is WriterEvidence.NotPolled or WriterEvidence.ServerWasPrimary;

    /// <summary>Whether the server runs although nothing is known to fence it.</summary>
    public bool IsUnfenced => Evidence is WriterEvidence.ServerReportsPrimary or WriterEvidence.WalArrives;

    /// <summary>Returns the reason for waiting. The member must not be one that <see cref="CannotWrite"/>.</summary>
    public Reason ToReason(Instant now)
    {
        var id = Evidence switch
        {
            WriterEvidence.AgentReportsPrimary => ReasonId.PrimaryStillAlive,
            WriterEvidence.MemberKeyShowsPrimary or WriterEvidence.BeingFenced => ReasonId.PeerIsPrimary,
            WriterEvidence.DcsRolledBack => ReasonId.WaitingForReclaim,
            _ when NeedsPoll => ReasonId.WaitingForPeers,
            WriterEvidence.LeaseEndedEarly => ReasonId.LeaseExpiredEarly,
            WriterEvidence.MissedResume => ReasonId.PrimaryMissedResume,
            _ => IsUnfenced ? ReasonId.StillReceivingWal : ReasonId.PrimaryMayBeRunning,
        };
        return new Reason(
            id,
            new Facts
            {
                Node = Member,
                Text = Description,
                Remaining = (Until ?? now) - now,
            }
        );
    }
}
