using HaAgent.Model.Cluster;

namespace HaAgent.Dcs.Contracts;

/// <summary>
/// Checks that the cluster is not managed through keys that this connection cannot see. An agent that joined such a
/// cluster would bootstrap a second one beside it.
/// </summary>
public interface IJoinCheck
{
    /// <summary>Runs the check once, and logs an unclear result.</summary>
    /// <param name="cluster">The state that this connection sees; null if the DCS is unavailable.</param>
    /// <returns>Null if the node may join. Otherwise a short status text, and the caller must retry.</returns>
    /// <exception cref="HaAgent.Model.Settings.ConfigurationException">The node must not join.</exception>
    Task<string?> FindReasonToWaitAsync(ClusterState? cluster, CancellationToken cancellationToken);
}
