using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Options;

/// <summary>
/// The <c>bootstrap</c> section as far as it concerns the cluster; <c>initdb</c> and the like belong to the server's
/// side.
/// </summary>
/// <param name="Present">The section is there: this node may create a cluster.</param>
/// <param name="Dcs">The first dynamic configuration of a new cluster; a copy without invalid settings.</param>
public sealed record BootstrapOptions(bool Present, JsonObject Dcs)
{
    private const string DcsPath = "bootstrap.dcs";

    /// <summary>The invalid settings in <c>bootstrap.dcs</c>. No cluster may be created with them.</summary>
    public ImmutableArray<ConfigurationException> Errors { get; private init; } = [];

    /// <summary>Messages about values below their minimum, with which Patroni creates a cluster too.</summary>
    public ImmutableArray<string> Warnings { get; private init; } = [];

    public static BootstrapOptions Read(JsonObject root)
    {
        if (root["bootstrap"] is not JsonObject section)
        {
            return new(false, []);
        }

        if (section["dcs"] is not (null or JsonObject))
        {
            return new(true, []) { Errors = [new(DcsPath, null, "must be a mapping (name: value).")] };
        }

        var dcs = CheckedConfig.Of(section["dcs"] as JsonObject ?? []);
        var byTolerance = dcs.Invalid.ToLookup(s => s.IsBelowMinimum, s => s.ToException(DcsPath + "."));
        return new(true, dcs.Document)
        {
            Errors = [.. byTolerance[false]],
            Warnings = [.. byTolerance[true].Select(low => low.Message + " It is not used as written.")],
        };
    }
}
