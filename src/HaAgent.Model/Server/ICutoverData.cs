using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Model.Values;

namespace HaAgent.Model.Server;

/// <summary>The work of one restore or major upgrade on the local data. Every method is safe to repeat.</summary>
/// <remarks>A failure is a <see cref="StepFailedException"/>. See docs/adr/0069-cutover.md.</remarks>
public interface ICutoverData
{
    /// <summary>Executes a step that needs nothing from the HA loop, such as a check.</summary>
    Task<StepOutcome> ExecuteAsync(StepAction action, ClusterState cluster, CancellationToken cancellationToken);

    /// <summary>Completes the new data outside the data directory, as a primary that was shut down cleanly.</summary>
    /// <param name="unused">The first timeline that the old data has not used.</param>
    Task<(string SystemIdentifier, WalPosition Checkpoint)> ConvertAsync(
        Timeline unused,
        CancellationToken cancellationToken
    );

    /// <summary>Replaces the contents of the data directory with the new data, and keeps the old data.</summary>
    Task InstallAsync();

    /// <summary>Installs the primary's upgraded catalogs over this replica's own user data.</summary>
    Task LinkAsync(Upstream primary, CancellationToken cancellationToken);

    /// <summary>Puts the old data back, and removes the new data.</summary>
    Task RevertAsync();
}
