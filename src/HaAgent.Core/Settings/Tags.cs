using System.Text.Json.Nodes;
using HaAgent.Core.Model;

namespace HaAgent.Core.Settings;

/// <summary>A member's tags, with the meaning that elections and routing give them.</summary>
public sealed record Tags
{
    public static readonly Tags None = new();

    public bool NoFailover { get; init; }

    /// <summary>Breaks ties at equal positions; default 1; 0 or less means <see cref="NoFailover"/>.</summary>
    public int FailoverPriority { get; init; } = 1;
    public bool CloneFrom { get; init; }
    public bool NoLoadBalance { get; init; }
    public bool NoSync { get; init; }
    public int SyncPriority { get; init; } = 1;

    /// <summary>The member to cascade from; nobody: from the leader.</summary>
    public NodeName ReplicateFrom { get; init; } = NodeName.Nobody;
    public bool NoStream { get; init; }

    /// <summary>The tags as published: a JSON object, <c>{}</c> when there are none.</summary>
    public string Json { get; init; } = "{}";

    /// <summary>These tags, and that this member is not to lead.</summary>
    internal Tags WithNoFailover() =>
        this with
        {
            NoFailover = true,
            Json = JsonWith(tags => tags["nofailover"] = true),
        };

    /// <summary>These tags, and that no commit is to wait for this member.</summary>
    internal Tags WithNoSync() =>
        this with
        {
            NoSync = true,
            SyncPriority = 0,
            Json = JsonWith(tags => (tags["nosync"], tags["sync_priority"]) = (true, 0)),
        };

    private string JsonWith(Action<JsonObject> change)
    {
        var tags = JsonNode.Parse(Json)?.AsObject() ?? [];
        change(tags);
        return JsonText.Compact(tags);
    }
}
