namespace HaAgent.Model.Operations;

/// <summary>
/// The progress of a restore or an upgrade, in ascending order. docs/develop/architecture.md lists the steps of each
/// phase, and what a failure does in it.
/// </summary>
public enum CutoverPhase
{
    /// <summary>The cluster runs on the old data. Other kinds of operations never leave this phase.</summary>
    Preparing,

    /// <summary>A restore has recovered a backup next to the old data, on which the cluster still runs.</summary>
    Recovered,

    /// <summary>The old primary has stopped, and the hold keeps all servers stopped.</summary>
    Stopped,

    /// <summary>The new data is complete. Some of the DCS keys may already describe it.</summary>
    Converted,

    /// <summary>All DCS keys describe the new data, so the new primary may accept writes at any moment.</summary>
    Committed,

    /// <summary>The new primary has started, and the replicas receive the new data.</summary>
    Serving,
}
