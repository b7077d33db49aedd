using HaAgent.Core.Model;

namespace HaAgent.Core.Leadership;

/// <summary>
/// How this node obtained the leader lock. The origin determines which checks the write gate must still run.
/// </summary>
public enum LockOrigin
{
    /// <summary>
    /// The leader key had this node's name: it was left by an earlier agent, restored, or written by hand.
    /// </summary>
    Inherited,

    /// <summary>This node compared itself with the other members and won.</summary>
    Election,

    /// <summary>The previous leader confirmed that this node has all of its WAL, and released the lock.</summary>
    Switchover,

    /// <summary>
    /// An operator named this node in a manual failover, and so accepted the loss of any WAL that it lacks.
    /// </summary>
    ManualFailover,

    /// <summary>This node has been the primary, or the standby leader, under this lock.</summary>
    Incumbent,
}

/// <summary>This node is about to try to acquire the leader lock.</summary>
public sealed record LockAttemptStarted(LockOrigin Origin) : NodeEvent;
