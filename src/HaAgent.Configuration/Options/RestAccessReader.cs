using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Options;

/// <summary>Reads the settings that restrict access to the REST API.</summary>
/// <remarks>
/// Every method throws <see cref="ConfigurationException"/> if a key is present but invalid. Error messages never
/// contain a password.
/// </remarks>
internal static class RestAccessReader
{
    /// <summary>
    /// Reads <c>authentication</c>, or else the legacy form <c>auth: user:password</c>. Returns null if neither is
    /// present.
    /// </summary>
    public static BasicCredentials? ReadCredentials(JsonObject restapi)
    {
        var legacy = BasicCredentials.ReadLegacyForm(restapi);
        if (legacy is null && restapi["auth"] is not null)
        {
            throw new ConfigurationException(
                "restapi.auth",
                value: null,
                "expected a string of the form username:password, with both parts."
            );
        }

        if (restapi["authentication"] is not { } node)
        {
            return legacy;
        }

        if (node is not JsonObject section)
        {
            throw new ConfigurationException(
                "restapi.authentication",
                value: null,
                "expected a map with the keys username and password."
            );
        }

        return new BasicCredentials(
            ReadUsernameOrPassword(section, "username"),
            ReadUsernameOrPassword(section, "password")
        );
    }

    /// <summary>Reads <c>allowlist</c>, which is a list or a comma-separated string.</summary>
    /// <param name="hasCredentials">
    /// Whether the API requires a password or a certificate. If not, an empty value is invalid, so that an unset
    /// variable in a template cannot open the API.
    /// </param>
    /// <param name="notices">Receives a warning for an empty value, and for each entry that is skipped.</param>
    public static ImmutableArray<string> ReadAllowlist(
        JsonObject restapi,
        bool hasCredentials,
        ICollection<string> notices
    )
    {
        if (!restapi.TryGetPropertyValue("allowlist", out var node))
        {
            return [];
        }

        if (hasCredentials && !PythonTruth.IsTruthy(node))
        {
            notices.Add("restapi.allowlist: is empty, and is ignored.");
            return [];
        }

        ImmutableArray<string> entries = node is JsonArray list
            ? [.. list.Select(item => TextualForm.Format(item).Trim())]
            : [.. ValueParsers.ParseList(node)];
        var items = node as JsonArray ?? (IEnumerable<JsonNode?>)[node];
        if (entries.IsEmpty || items.Any(item => item?.GetValueKind() != JsonValueKind.String))
        {
            throw new ConfigurationException(
                "restapi.allowlist",
                TextualForm.Format(node),
                "expected a list of addresses, networks or host names. To allow every address, remove the setting."
            );
        }

        var valid = entries.RemoveAll(IsMalformed);
        foreach (var malformed in entries.Except(valid))
        {
            var error = new ConfigurationException(
                "restapi.allowlist",
                malformed,
                "this entry is not an IP address, a network such as 10.0.0.0/8, or a host name."
            );
            notices.Add(valid.IsEmpty ? throw error : $"{error.Message} It is skipped.");
        }

        return valid;
    }

    /// <summary>Reads a boolean. Returns null if the key is absent.</summary>
    public static bool? ReadBoolean(JsonObject section, string sectionName, string key)
    {
        if (!section.TryGetPropertyValue(key, out var node))
        {
            return null;
        }

        return ValueParsers.ParseBool(node)
            ?? throw new ConfigurationException(
                $"{sectionName}.{key}",
                TextualForm.Format(node),
                "expected true or false."
            );
    }

    private static bool IsMalformed(string entry) =>
        AllowlistEntry.ParseNetwork(entry) is null && !AllowlistEntry.IsHostName(entry);

    private static string ReadUsernameOrPassword(JsonObject section, string key)
    {
        var node = section[key];
        if (node is not null && node.GetValueKind() is not (JsonValueKind.String or JsonValueKind.Number))
        {
            throw new ConfigurationException(
                $"restapi.authentication.{key}",
                value: null,
                "expected a string. Put the value in quotes."
            );
        }

        if (!PythonTruth.IsTruthy(node))
        {
            throw new ConfigurationException(
                $"restapi.authentication.{key}",
                value: null,
                "is not set. Set both username and password, or remove the section."
            );
        }

        return TextualForm.Format(node);
    }
}
