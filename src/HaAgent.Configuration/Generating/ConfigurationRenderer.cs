using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Yaml;

namespace HaAgent.Configuration.Generating;

/// <summary>
/// Formats a generated configuration as YAML. The sections appear in a fixed order, separated by blank lines.
/// </summary>
public static class ConfigurationRenderer
{
    private static readonly string[] SectionOrder =
    [
        "scope",
        "namespace",
        "name",
        "log",
        "restapi",
        "ctl",
        "citus",
        .. DcsSections.Known,
        "bootstrap",
        "postgresql",
        "watchdog",
        "tags",
    ];

    /// <summary>The keys that are written first in <c>bootstrap.dcs</c>. All other keys are sorted by name.</summary>
    private static readonly string[] LeadingDcsKeys = ["loop_wait", "retry_timeout", "ttl", "synchronous_mode"];

    /// <summary>Returns the YAML text, without a trailing newline.</summary>
    public static string Render(JsonObject root)
    {
        var text = new StringBuilder();
        foreach (var (name, value) in root.OrderBy(section => GetRank(section.Key, SectionOrder)))
        {
            if (value is JsonObject && text.Length > 0)
            {
                text.Append('\n');
            }

            if (name == "bootstrap")
            {
                text.Append(
                    "# The bootstrap section is used only to initialize the cluster. To change the settings later, run: haagentctl edit-config\n"
                );
            }

            text.Append(Yaml11Writer.WriteBlock(new JsonObject { [name] = SortKeys(value, name) }, sortKeys: false));
        }

        return text.ToString().TrimEnd('\n');
    }

    private static JsonNode? SortKeys(JsonNode? node, string path) =>
        node is JsonObject map
            ? new JsonObject(
                map.OrderBy(pair => path == "bootstrap.dcs" ? GetRank(pair.Key, LeadingDcsKeys) : 0)
                    .ThenBy(pair => pair.Key, StringComparer.Ordinal)
                    .Select(pair => KeyValuePair.Create(pair.Key, SortKeys(pair.Value, $"{path}.{pair.Key}")))
            )
            : node?.DeepClone();

    /// <summary>Returns the position of the name in the order. Unlisted names come last.</summary>
    private static int GetRank(string name, string[] order)
    {
        var index = Array.IndexOf(order, name);
        return index >= 0 ? index : order.Length;
    }
}
