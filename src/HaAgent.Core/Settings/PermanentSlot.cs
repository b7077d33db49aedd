using System.Collections.Immutable;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace HaAgent.Core.Settings;

/// <summary>A replication slot that the cluster is to have at all times: an entry of <c>slots</c> in the dynamic configuration.</summary>
/// <param name="Database">Of a logical slot; null: the slot is physical.</param>
/// <param name="Plugin">Its output plugin; null: the slot is physical.</param>
public sealed partial record PermanentSlot(string Name, string? Database = null, string? Plugin = null)
{
    /// <summary>Older names of <c>slots</c> come first: the first that is set counts.</summary>
    private static readonly string[] Settings = ["permanent_replication_slots", "permanent_slots", "slots"];

    public bool IsPhysical => Plugin is null;

    /// <param name="document">The dynamic configuration.</param>
    /// <param name="kept">Gets what is named there and cannot be made: if it exists, it is not dropped either.</param>
    /// <param name="notices">Gets what the operator has to mend.</param>
    public static ImmutableArray<PermanentSlot> Read(
        JsonObject document,
        ICollection<KeptSlot> kept,
        ICollection<string> notices
    )
    {
        ArgumentNullException.ThrowIfNull(document);
        ArgumentNullException.ThrowIfNull(kept);
        ArgumentNullException.ThrowIfNull(notices);
        var setting = Array.Find(Settings, name => Truthy.Is(document[name]));
        if (setting is null)
        {
            return [];
        }

        if (document[setting] is not JsonObject entries)
        {
            kept.Add(KeptSlot.Any);
            notices.Add(
                $"{setting} is not a map from names of slots to what they are: no slot is made for it, and none is dropped"
            );
            return [];
        }

        var isStandby = StandbyCluster.In(document) is not null;
        var slots = ImmutableArray.CreateBuilder<PermanentSlot>();
        foreach (var (name, value) in entries)
        {
            if (!ValidName().IsMatch(name))
            {
                notices.Add(
                    $"Invalid permanent replication slot name '{name}'. Slot name may only contain lower case letters, numbers, and the underscore chars"
                );
            }
            else if (Read(name, value) is not { } slot)
            {
                kept.Add(new(name));
                notices.Add($"Bad value for slot '{name}' in {setting}: {TextualForm.Of(value)}");
            }
            else if (IsForOtherClusters(value, isStandby))
            {
                kept.Add(new(name));
            }
            else
            {
                slots.Add(slot);
            }
        }

        return slots.ToImmutable();
    }

    /// <summary>Some logical slot is to be on all members that may lead.</summary>
    /// <param name="document">The dynamic configuration.</param>
    public static bool IsAnyLogical(JsonObject document) =>
        StandbyCluster.In(document) is null && Read(document, [], []).Any(slot => !slot.IsPhysical);

    /// <summary>Whether PostgreSQL accepts this as the name of a replication slot.</summary>
    public static bool IsValidName(string name) => ValidName().IsMatch(name);

    internal static PermanentSlot? Read(string name, JsonNode? value)
    {
        if (!Truthy.Is(value))
        {
            return new(name);
        }

        if (value is not JsonObject given)
        {
            return null;
        }

        var (database, plugin) = (Text(given, "database"), Text(given, "plugin"));
        var isDescribed = database is not null && plugin is not null;
        return (Text(given, "type") ?? (isDescribed ? "logical" : "physical")) switch
        {
            "physical" => new(name),
            "logical" when isDescribed => new(name, database, plugin),
            _ => null,
        };
    }

    /// <summary>For clusters with a primary of their own, or for standby clusters only. A peer of another make may still have made such a slot: so it is left alone.</summary>
    private static bool IsForOtherClusters(JsonNode? value, bool isStandby) =>
        value is JsonObject given && Text(given, "cluster_type") == (isStandby ? "primary" : "standby");

    private static string? Text(JsonObject entry, string name) =>
        ValueParsers.Text(entry[name]) is { Length: > 0 } text ? text : null;

    [GeneratedRegex(@"^[a-z0-9_]{1,63}\z")]
    private static partial Regex ValidName();
}
