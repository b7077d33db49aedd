namespace HaAgent.Model.Operations;

/// <summary>The result of upgrading a replica in place, with hard links to its own relation files.</summary>
public enum LinkResult
{
    /// <summary>The step has not finished, or the operation has no such step.</summary>
    NotTried,

    /// <summary>The replica has the new data, and has caught up with the new primary.</summary>
    Linked,

    /// <summary>The attempt has failed, so the replica needs a base backup.</summary>
    MustBeCopied,
}
