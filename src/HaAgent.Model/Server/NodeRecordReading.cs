using HaAgent.Model.Formats;

namespace HaAgent.Model.Server;

/// <summary>What the file of the node record holds.</summary>
public closed record NodeRecordReading
{
    /// <summary>The file does not exist.</summary>
    public sealed record Absent : NodeRecordReading;

    /// <summary>The file holds a valid record of this cluster.</summary>
    public sealed record Found(NodeRecord Record) : NodeRecordReading;

    /// <summary>The record is that of another namespace or scope, so none of its values applies.</summary>
    /// <param name="Cluster">That namespace and scope. Safe to print.</param>
    public sealed record OfOtherCluster(string Cluster) : NodeRecordReading;

    /// <summary>The file cannot be read or parsed.</summary>
    public sealed record Damaged(string Problem) : NodeRecordReading;

    /// <summary>A later version has written the file, which must not be overwritten.</summary>
    public sealed record TooNew(NewerRecord Newer) : NodeRecordReading;
}
