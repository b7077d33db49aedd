using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;

namespace HaAgent.Hosting.Settings;

/// <summary>A change of <c>bootstrap.dcs</c>, which has no effect on an existing cluster.</summary>
/// <param name="Settings">The paths of the changed settings, separated by commas.</param>
/// <param name="Command">The command that applies the change. It opens the editor if a value may be secret.</param>
/// <param name="ProtectsData">Whether one of the settings protects data.</param>
internal sealed record BootstrapChange(string Settings, string Command, bool ProtectsData)
{
    public string Message =>
        $"bootstrap.dcs has changed ({Settings}), but that has no effect on an existing cluster. To apply the change, run: {Command}";

    /// <summary>Returns the changes since an earlier <c>bootstrap.dcs</c>; null if the cluster has them all.</summary>
    /// <param name="inEffect">The dynamic configuration of the cluster.</param>
    public static BootstrapChange? Find(JsonObject? earlier, LocalConfiguration local, JsonObject inEffect)
    {
        // Removing the whole section only keeps the member from creating a cluster.
        if (BootstrapSchema.Dcs.ReadOrDefault(local.Root) is not { } later)
        {
            return null;
        }

        var changes = Compare(earlier, later, inEffect, []).ToList();
        if (changes.Count == 0)
        {
            return null;
        }

        var masked = SecretMask.Apply(later);
        var values = changes.ConvertAll(path => (Name: string.Join('.', path), Value: GetValue(masked, path)));
        var commands = new AdviceCommands(local.Scope, local.Name);
        var command = values.Exists(pair => SecretMask.ContainsMask(pair.Value))
            ? commands.EditConfig()
            : commands.SetSettings(values.Select(pair => (pair.Name, Format(pair.Value))));
        return new(
            string.Join(", ", values.Select(pair => ConfigurationException.ToPrintable(pair.Name))),
            command,
            changes.Exists(DataProtectionCheck.ProtectsData)
        );
    }

    private static IEnumerable<string[]> Compare(JsonNode? earlier, JsonNode? later, JsonNode? inEffect, string[] path)
    {
        // A removed key asks for nothing: in the DCS, a missing synchronous_mode would turn that mode off.
        if (later is not JsonObject map)
        {
            var isRequested = later is not null && !TextualForm.AreEqual(earlier, later);
            return isRequested && !TextualForm.AreEqual(inEffect, later) ? [path] : [];
        }

        return map.SelectMany(pair =>
            Compare(GetValue(earlier, [pair.Key]), pair.Value, GetValue(inEffect, [pair.Key]), [.. path, pair.Key])
        );
    }

    private static JsonNode? GetValue(JsonNode? root, string[] path) =>
        path.Aggregate(root, (node, key) => (node as JsonObject)?[key]);

    /// <summary>JSON is valid YAML, and keeps a string such as <c>on</c> from becoming a boolean.</summary>
    private static string Format(JsonNode? value) => value is null ? "null" : JsonText.Spaced(value);
}
