using System.Collections.Immutable;
using System.Text.Json;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Cluster.Records;

/// <summary>Collects the unreadable records while the keys of a cluster are parsed.</summary>
/// <param name="findRecord">Returns the record that a key name stands for, or null.</param>
public sealed class RecordProblems(Func<string, DcsRecord?> findRecord)
{
    private readonly List<UnreadableRecord> _found = [];

    /// <summary>The unreadable records, sorted by key name.</summary>
    public ImmutableArray<UnreadableRecord> All => [.. _found.OrderBy(record => record.Key, StringComparer.Ordinal)];

    /// <summary>
    /// Parses the value as a JSON object. If the value is invalid, records the problem and returns null.
    /// </summary>
    /// <param name="check">Returns an error message for an invalid object, or null.</param>
    public JsonElement? ReadObject(RecordValue key, Func<JsonElement, string?>? check = null) =>
        Read(key, JsonValueKind.Object, check);

    /// <summary>Like <see cref="ReadObject"/>, but for a JSON array.</summary>
    public JsonElement? ReadArray(RecordValue key, Func<JsonElement, string?> check) =>
        Read(key, JsonValueKind.Array, check);

    /// <summary>Like <see cref="ReadObject"/>, for a key that has a <see cref="FormatVersion"/>.</summary>
    public JsonElement? ReadVersioned(RecordValue key, Func<JsonElement, string?> check) =>
        Read(key, JsonValueKind.Object, check, isVersioned: true);

    /// <summary>Returns the value if it has an unknown version, but the fields of this version are valid.</summary>
    /// <remarks>Use them only to fence a server. They prove nothing that would permit an action.</remarks>
    public static JsonElement? ReadNewerForFencing(RecordValue key, Func<JsonElement, string?> check)
    {
        var record = JsonInput.Parse(key.Value);
        return FormatVersion.Check(record, key.Name) is not null && check(record) is null ? record : null;
    }

    /// <summary>Records the problem and returns true if the key has an unknown <see cref="FormatVersion"/>.</summary>
    public bool AddIfTooNew(RecordValue key) => AddIfTooNew(key, JsonInput.Parse(key.Value));

    public void Add(RecordValue key, string problem, NewerRecord? newer = null) =>
        _found.Add(
            new UnreadableRecord(
                PrintableText.Excerpt(key.Name),
                key.SizeProblem ?? problem,
                key.Value.GetHashCode(StringComparison.Ordinal),
                findRecord(key.Name)
            )
            {
                Newer = newer,
            }
        );

    private bool AddIfTooNew(RecordValue key, JsonElement record)
    {
        var newer = FormatVersion.Check(record, key.Name);
        if (newer is not null)
        {
            Add(key, newer.Message, newer);
        }

        return newer is not null;
    }

    private JsonElement? Read(
        RecordValue key,
        JsonValueKind kind,
        Func<JsonElement, string?>? check,
        bool isVersioned = false
    )
    {
        if (JsonInput.TryParse(key.Value, out var root, out var problem, allowDuplicates: true))
        {
            if (isVersioned && AddIfTooNew(key, root))
            {
                return null;
            }

            problem =
                root.ValueKind == kind
                    ? check?.Invoke(root)
                    : $"the value is not a JSON {kind.ToString().ToLowerInvariant()}";
        }

        if (problem is null)
        {
            return root;
        }

        Add(key, problem);
        return null;
    }
}
