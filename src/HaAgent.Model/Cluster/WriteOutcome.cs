namespace HaAgent.Model.Cluster;

/// <summary>The outcome of a write to the DCS.</summary>
public enum WriteOutcome
{
    Written,

    /// <summary>
    /// The condition of the write failed: the key does not have the expected version, or this node does not hold the
    /// leader lock.
    /// </summary>
    Conflict,

    /// <summary>The response was lost or inconclusive. The write may or may not have happened.</summary>
    Unknown,

    /// <summary>
    /// The DCS rejected the write: it is out of space, the value is too large, or the user lacks permission.
    /// </summary>
    Denied,
}
