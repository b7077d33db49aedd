using HaAgent.Model.Formats;

namespace HaAgent.Model.Cluster.Records;

/// <summary>One stored record, as a DCS backend passes it to the readers in this directory.</summary>
/// <param name="Name">The name of the key for messages, such as <c>members/n0</c>.</param>
/// <param name="FirstVersion">The version with which the key was created.</param>
/// <param name="Lease">The lease to which the key is attached, if any.</param>
public sealed record RecordValue(string Name, string Value, DcsVersion Version, DcsVersion FirstVersion, LeaseId Lease)
{
    /// <summary>The problem to report for the key; null unless the stored value was too large to read.</summary>
    public string? SizeProblem { get; private init; }

    /// <summary>Returns this record, or one that no reader accepts if the value exceeds the limit.</summary>
    public RecordValue Within(DocumentSize limit) =>
        DocumentSize.Of(Value).DescribeExcess(limit) is { } excess
            ? this with
            {
                Value = "\0",
                SizeProblem = $"the value has {excess}",
            }
            : this;
}
