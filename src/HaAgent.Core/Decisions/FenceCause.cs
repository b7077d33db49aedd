namespace HaAgent.Core.Decisions;

/// <summary>Why a server is fenced. The cause decides what the node does once the server has stopped.</summary>
public enum FenceCause
{
    /// <summary>This node has lost the leader lock, or must not use it.</summary>
    MustNotLead,

    /// <summary>The lease could not be renewed in time, but has not expired yet.</summary>
    LeaseExpiring,

    /// <summary>The start as primary has taken longer than <c>primary_start_timeout</c>.</summary>
    StartTimedOut,

    /// <summary>A manual failover does not wait for the recovery of the primary.</summary>
    FailoverDuringStart,

    /// <summary>The primary cannot take writes, and another member is to take over.</summary>
    StepDown,

    /// <summary>The server hangs, and is to be restarted in place.</summary>
    Hang,

    /// <summary>A promotion, or the startup before it, makes no progress.</summary>
    PromotionStalled,
}
