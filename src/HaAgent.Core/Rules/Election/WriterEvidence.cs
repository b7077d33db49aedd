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

    /// <summary>The member may not know that a pause has ended.</summary>
    MissedResume,

    // The member cannot write.
    InRecovery,
    Stopped,

    /// <summary>The member holds no lease, so its agent or its lease guard has fenced any primary.</summary>
    NoLease,
}
