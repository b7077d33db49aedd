using HaAgent.Core.Reasons;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Election;

/// <summary>
/// What shows that a member writes, may write, or cannot write. The first two groups are ordered from the strongest
/// evidence to the weakest, on which <see cref="OtherWriters.Overrides"/> relies.
/// </summary>
internal enum WriterEvidence
{
    // The member writes.
    AgentReportsPrimary,
    ServerReportsPrimary,
    MemberKeyShowsPrimary,

    // The member may write.
    BeingFenced,
    DcsRolledBack,
    ServerWasPrimary,
    WalArrives,
    NotPolled,
    LeaseEndedEarly,

    /// <summary>The server from which this replica streams is running, but rejects the query for its role.</summary>
    RejectsQuery,
    NotFencedInPause,

    // The member cannot write.
    InRecovery,
    Stopped,

    /// <summary>The member holds no lease, so its agent or its lease guard has fenced any primary.</summary>
    NoLease,
}

/// <summary>What this node is about to do. Each value is a row of <see cref="OtherWriters.Overrides"/>.</summary>
internal enum WriterCheck
{
    /// <summary>Acquire the lock, or become writable under a lock that was not acquired in an election.</summary>
    Election,
    ManualFailover,

    /// <summary>Take the lock that the leader has released for this node after a shutdown.</summary>
    Switchover,
    EarlyTakeover,

    /// <summary>Become writable under a lock whose acquisition has passed one of the checks above.</summary>
    Elected,

    /// <summary>Rewind or remove the local data.</summary>
    Repair,
    StandbyLeader,
}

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
