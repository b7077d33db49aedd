namespace HaAgent.Simulation.Checkers;

/// <summary>What was observed on the node. An invariant can have several symptoms, with different excuses.</summary>
internal enum Symptom
{
    /// <summary>The server is writable, and so is another one.</summary>
    SecondWriter,

    /// <summary>The server is writable when another node acquires the lock.</summary>
    LockOverlap,

    /// <summary>The node is not writable, but has the floating IP address when another one acquires the lock.</summary>
    AddressOverlap,
    WritableAfterLease,
    PrimaryWithoutLock,
    DisarmedGuard,

    /// <summary>The agent relies on a lease or a promise for longer than it lasts.</summary>
    OverestimatedAuthority,
    PrimaryStopped,
    LostCommit,

    /// <summary><c>/sync</c>, an election or a diverged standby could have lost a commit.</summary>
    CommitAtRisk,

    /// <summary>The server became writable although a record or a member showed that it lacks WAL.</summary>
    OutdatedData,

    /// <summary>The node took over although another one had more WAL.</summary>
    WorseCandidate,

    /// <summary>The node took over without the logical slot, and no equal candidate had a copy.</summary>
    LostSlot,
    ReusedTimeline,
    WrongWriteOutcome,

    /// <summary>The cluster has no leader, and this node does not take over.</summary>
    NotElected,
    NotStreaming,
    WaitsForFailover,

    /// <summary>The node waits for a reinitialization because its history may be newer than the leader's.</summary>
    KeepsNewerHistory,

    /// <summary>The node waits for a reinitialization because its data directory is invalid.</summary>
    KeepsInvalidDirectory,
}
