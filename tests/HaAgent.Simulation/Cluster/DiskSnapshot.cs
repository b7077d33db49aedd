using HaAgent.Core.Server;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Cluster;

/// <summary>A crash-consistent snapshot of a node's disk.</summary>
/// <param name="Record">The node record, or null if the node had none.</param>
internal sealed record DiskSnapshot(TimeSpan TakenAt, SimDirectory Directory, NodeRecord? Record)
{
    /// <returns>Null if the data directory is not complete at present.</returns>
    public static DiskSnapshot? TryTake(SimNode node)
    {
        var directory = node.Server.Directory;
        var isComplete =
            directory is { Content: DirectoryContent.Initialized, HasCreationMarker: false, IsPartiallyRewound: false };
        if (!isComplete || node.Server.Tool is not null)
        {
            return null;
        }

        var copy = new SimDirectory();
        copy.CopyFrom(directory);
        return new(node.Host.World.Time.Now, copy, node.RecordFile.Saved);
    }
}

internal enum RevertScope
{
    /// <summary>A file-level restore: the directory gets a different copy id, and the node record stays.</summary>
    DataDirectory,

    /// <summary>A block-level revert, as of a virtual machine: the node record goes back too.</summary>
    WholeDisk,
}
