namespace HaAgent.Model.Cluster.Records;

/// <summary>One stored record, as a DCS backend passes it to the readers in this directory.</summary>
/// <param name="Name">The name of the key for messages, such as <c>members/n0</c>.</param>
/// <param name="FirstVersion">The version with which the key was created.</param>
/// <param name="Lease">The lease to which the key is attached, if any.</param>
public sealed record RecordValue(string Name, string Value, DcsVersion Version, DcsVersion FirstVersion, LeaseId Lease);
