namespace HaAgent.Simulation.Checkers;

/// <summary>Something that a fault or an operator has done to one node, or to one commit.</summary>
internal enum Circumstance
{
    /// <summary>The host has just resumed, and its agent and guard may not have run yet.</summary>
    JustThawed,

    /// <summary>The node's lease has ended, and neither an agent nor a guard could fence the server.</summary>
    Unguarded,

    /// <summary>The node has no valid lock, and the cluster is paused as far as the node can know.</summary>
    PausedWithoutLock,

    /// <summary>An early takeover has replaced the node.</summary>
    Deposed,

    /// <summary>The DCS has ended the lease or session of the node's lock early.</summary>
    LeaseRevoked,

    /// <summary>An agent that started after that revocation, on etcd, has acquired the lock.</summary>
    RevocationMissed,

    /// <summary>An operator has deleted or overwritten the leader key on which the node relied.</summary>
    KeyEdited,

    /// <summary>At that edit, on etcd or Kubernetes, the node's member key showed no running primary yet.</summary>
    UnpublishedAtKeyEdit,

    /// <summary>The DCS was rolled back while the node relied on the lock.</summary>
    LockRolledBack,

    /// <summary>A rollback of the DCS has returned the lock to the node while its host was down.</summary>
    LockRestoredWhileDown,

    /// <summary>An operator has chosen the node as the primary, or has chosen one that lacks the commit.</summary>
    OperatorOverride,

    /// <summary>The revert of a whole disk has removed the commit, and no record shows that.</summary>
    UndetectableRevert,

    /// <summary>An agent has rewound or removed the only data directory with the commit.</summary>
    LastCopyRemovedByAgent,
}
