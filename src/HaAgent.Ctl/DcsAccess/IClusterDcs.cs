using HaAgent.Core.Cluster;

namespace HaAgent.Ctl.DcsAccess;

/// <summary>The DCS operations that <c>haagentctl</c> performs on one cluster.</summary>
internal interface IClusterDcs : IAsyncDisposable
{
    /// <summary>
    /// Reads a linearizable snapshot of the cluster. The snapshot is empty if the cluster does not exist.
    /// </summary>
    /// <exception cref="HaAgent.Ctl.Errors.CtlException">The DCS is unavailable.</exception>
    Task<ClusterState> ReadAsync(CancellationToken cancellationToken);

    /// <summary>Writes the failover key unconditionally.</summary>
    Task<WriteOutcome> WriteFailoverAsync(string json, CancellationToken cancellationToken);

    /// <summary>Clears the failover key if it still has the expected version.</summary>
    Task<WriteOutcome> ClearFailoverAsync(DcsVersion expected, CancellationToken cancellationToken);

    /// <summary>Writes the list of recreated slots if its key still has the expected version.</summary>
    Task<WriteOutcome> WriteRecreatedSlotsAsync(string json, DcsVersion expected, CancellationToken cancellationToken);

    /// <summary>Deletes all keys of the cluster.</summary>
    Task<WriteOutcome> DeleteAsync(CancellationToken cancellationToken);

    /// <summary>Writes the dynamic configuration if its key still has the expected version.</summary>
    Task<WriteOutcome> WriteConfigAsync(string json, DcsVersion expected, CancellationToken cancellationToken);
}
