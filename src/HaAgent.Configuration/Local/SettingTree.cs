using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Local;

/// <summary>Operations on the tree of a configuration, whose settings are named by dotted paths.</summary>
internal static class SettingTree
{
    /// <summary>
    /// The sections that are never printed as a whole in messages. If a scalar is mistakenly given in place of such a
    /// section, the scalar is likely to contain a password, as in a URL or <c>user:password</c>.
    /// </summary>
    private static readonly string[] SectionsWithSecrets =
    [
        "restapi",
        "ctl",
        "consul",
        "consul.url",
        "etcd",
        "etcd3",
        "postgresql",
        "bootstrap",
        "postgresql.parameters",
    ];

    /// <summary>Substrings of a path or a key which indicate that the value may contain a secret.</summary>
    private static readonly string[] SecretMarkers =
    [
        "passw",
        "secret",
        "consul.token",
        "webhooks",
        "auth",
        "command",
        "conninfo",
        "post_init",
        "post_bootstrap",
        "pre_promote",
        "before_stop",
        "callbacks.",
    ];

    /// <summary>Returns the value at a dotted path, in which a number selects a list item; null if missing.</summary>
    public static JsonNode? Find(JsonObject root, string path) => path.Split('.').Aggregate((JsonNode?)root, GetChild);

    private static JsonNode? GetChild(JsonNode? node, string key) =>
        node is JsonArray list && int.TryParse(key, CultureInfo.InvariantCulture, out var index)
            ? list.ElementAtOrDefault(index)
            : (node as JsonObject)?[key];

    /// <summary>
    /// Formats a value for an error message. If the value could contain a secret, only its type is shown.
    /// </summary>
    public static string FormatValue(string path, JsonNode node)
    {
        var text = TextualForm.Format(node);
        var mayBeSecret =
            SectionsWithSecrets.Contains(path)
            || MentionsSecret(path)
            || (node is not JsonValue && MentionsSecret(text));
        return mayBeSecret ? DescribeType(node) : ConfigurationException.ToPrintable(text);
    }

    public static string DescribeType(JsonNode node) =>
        node.GetValueKind() switch
        {
            JsonValueKind.Object => "(a map)",
            JsonValueKind.Array => "(a list)",
            JsonValueKind.String => "(a string)",
            JsonValueKind.Number => "(a number)",
            _ => "(a boolean)",
        };

    /// <summary>
    /// Rejects NUL characters, which no path, command line, environment variable or PostgreSQL setting can contain.
    /// </summary>
    /// <exception cref="ConfigurationException">A key or a value contains a NUL character.</exception>
    public static void RejectNulCharacters(JsonNode? node, string path = "")
    {
        const string Problem = "contains a NUL character. Remove it. In double quotes, YAML reads \\0 as NUL.";
        switch (node)
        {
            case JsonObject map:
                foreach (var (key, value) in map)
                {
                    var name = ConfigurationException.ToPrintable(KeySpelling.StripValue(key));
                    var child = path.Length == 0 ? name : $"{path}.{name}";
                    RejectNulCharacters(HasNul(key) ? JsonValue.Create("\0") : value, child);
                }

                break;
            case JsonArray list:
                for (var i = 0; i < list.Count; i++)
                {
                    RejectNulCharacters(list[i], string.Create(CultureInfo.InvariantCulture, $"{path}.{i}"));
                }

                break;
            case JsonValue when HasNul(ValueParsers.GetText(node)):
                throw new ConfigurationException(path, FormatValue(path, node), Problem);
        }
    }

    private static bool HasNul(string? text) => text?.Contains('\0', StringComparison.Ordinal) == true;

    private static bool MentionsSecret(string text) =>
        SecretMarkers.Any(marker => text.Contains(marker, StringComparison.OrdinalIgnoreCase));
}
