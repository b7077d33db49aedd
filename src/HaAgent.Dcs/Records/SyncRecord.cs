using System.Text.Json;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Dcs.Records;

/// <summary>The <c>sync</c> key: who may have confirmed commits.</summary>
internal static class SyncRecord
{
    private static readonly FieldRule Leader = FieldRule.ShortText("leader");

    private static readonly FieldRule Standbys = FieldRule.Text("sync_standby", "a list of member names", text =>
        Split(text).All(PrintableText.IsName)
    );

    /// <remarks>
    /// An unreadable record is active and names no member. The last good value is no substitute: the leader may have
    /// removed a standby in a version that this node never saw.
    /// </remarks>
    public static SyncState Read(StoredKey key, RecordProblems problems)
    {
        var version = new DcsVersion(key.ModRevision);
        if (problems.ReadObject(key, Check) is not { } record)
        {
            return new(NodeName.Unreadable, Quorum: 0, Voters: [], version);
        }

        return record.Text("leader") is { } leader
            ? new(new(leader), record.Integer("quorum", otherwise: 0), [.. Split(record.Text("sync_standby"))], version)
            : SyncState.Off with
            {
                Version = version,
            };
    }

    private static string? Check(JsonElement record)
    {
        if (FieldRule.Check(record, Leader, Standbys) is { } problem)
        {
            return problem;
        }

        // Patroni reads a bad quorum as 0, which claims that each standby has every commit.
        var quorum = FieldRule.Integer("quorum", Split(record.Text("sync_standby")).Length);
        return record.Text("leader") is null ? null : FieldRule.Check(record, quorum);
    }

    private static string[] Split(string? names) =>
        (names ?? "").Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
}
