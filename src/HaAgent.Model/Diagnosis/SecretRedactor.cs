using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;

namespace HaAgent.Model.Diagnosis;

/// <summary>Removes secrets from the contents of a support bundle. Not thread-safe.</summary>
/// <remarks>
/// A bundle leaves the site, so this class is stricter than <see cref="SecretMask"/>: it shows the text of a setting
/// only if the setting is known to be harmless. It also remembers each value that it has masked, and removes that
/// value from free text. Mask all settings first, therefore, and redact logs afterwards.
/// </remarks>
/// <param name="schema">Its secrets are masked whatever their names and values are.</param>
public sealed partial class SecretRedactor(SettingSchema? schema = null)
{
    private const string Mask = SecretMask.Text;
    private const RegexOptions AnyCase =
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture;

    /// <summary>A shorter secret is removed only as a whole word, because it can be a part of harmless words.</summary>
    private const int MinSubstringLength = 10;

    /// <summary>A shorter part of a masked command or URL is not removed from free text by itself.</summary>
    private const int MinPartLength = 6;

    private readonly HashSet<string> _secrets = [];
    private readonly HashSet<string> _parts = [];

    /// <summary>Returns a copy of a local or dynamic configuration with its secrets masked.</summary>
    public JsonObject MaskConfiguration(JsonObject document) => MaskNode(document, [])!.AsObject();

    /// <summary>Returns the value of a PostgreSQL parameter, masked if it may contain a secret.</summary>
    public string MaskParameter(string name, string value)
    {
        // The meaning of an extension's parameter is unknown.
        var isOpaque = name.Contains('.', StringComparison.Ordinal) && !PlainValue().IsMatch(value);
        return Remember(name, value, isOpaque ? Mask : SecretMask.MaskParameter(name, value));
    }

    /// <summary>Remembers the values of the environment variables whose names suggest a secret.</summary>
    public void RememberEnvironment(IReadOnlyDictionary<string, string> environment)
    {
        foreach (var (name, value) in environment.Where(pair => pair.Key is not ("PWD" or "OLDPWD")))
        {
            Remember(name, value, SecretMask.IsSecretKey(name) ? Mask : value);
        }
    }

    /// <summary>Removes the remembered secrets, and all text that has the form of a credential.</summary>
    public string RedactText(string text)
    {
        // A pattern could match a part of a long secret, and leave the rest. A short secret or a part could be a word
        // such as "password", which the patterns need.
        text = RedactPatterns(Remove(text, _secrets.Where(secret => secret.Length >= MinSubstringLength)));
        return Remove(text, _secrets.Concat(_parts));
    }

    /// <summary>Redacts one message of the agent, which may end with a quotation of PostgreSQL's log.</summary>
    public string RedactMessage(string message) => RedactText(PostgresLogFilter.RemoveQuotedUserData(message));

    /// <summary>Returns a copy in which each string has passed <see cref="RedactMessage"/>.</summary>
    public JsonNode? RedactJson(JsonNode? node) =>
        node switch
        {
            JsonObject map => new JsonObject(map.Select(pair => KeyValuePair.Create(pair.Key, RedactJson(pair.Value)))),
            JsonArray items => new JsonArray([.. items.Select(RedactJson)]),
            _ when node?.GetValueKind() == JsonValueKind.String => RedactMessage(node.GetValue<string>()),
            _ => node?.DeepClone(),
        };

    /// <summary>Redacts PostgreSQL's log, after <see cref="PostgresLogFilter"/> has removed the user data.</summary>
    public string RedactPostgresLog(string log) => RedactText(PostgresLogFilter.RemoveUserData(log));

    private static string RedactPatterns(string text)
    {
        var withoutUrlSecrets = UrlPath().Replace(UrlUser().Replace(text, Mask), "${key}" + Mask);
        var withoutSettings = ChangedSetting().Replace(withoutUrlSecrets, "${key}" + Mask);
        return CredentialMask.MaskCredentials(LabeledSecret().Replace(withoutSettings, "${key}" + Mask));
    }

    /// <summary>Removes the longest secrets first, because one secret can contain another.</summary>
    private static string Remove(string text, IEnumerable<string> secrets) =>
        secrets
            .OrderByDescending(secret => secret.Length)
            .Aggregate(text, (rest, secret) =>
                secret.Length >= MinSubstringLength
                    ? rest.Replace(secret, Mask, StringComparison.Ordinal)
                    : ReplaceWord(rest, secret)
            );

    /// <remarks>A password such as <c>postgres</c> can occur in every line, so the text is copied only once.</remarks>
    private static string ReplaceWord(string text, string word)
    {
        var result = new StringBuilder();
        var copiedLength = 0;
        var index = text.IndexOf(word, StringComparison.Ordinal);
        while (index >= 0)
        {
            var end = index + word.Length;
            if (!IsInWord(index - 1) && !IsInWord(end))
            {
                result.Append(text, copiedLength, index - copiedLength).Append(Mask);
                copiedLength = end;
            }

            index = text.IndexOf(word, end, StringComparison.Ordinal);
        }

        return copiedLength == 0 ? text : result.Append(text.AsSpan(copiedLength)).ToString();

        bool IsInWord(int position) => position >= 0 && position < text.Length && char.IsLetterOrDigit(text[position]);
    }

    private JsonNode? MaskNode(JsonNode? node, ImmutableArray<string> path)
    {
        switch (node)
        {
            case JsonObject map:
                // In YAML's flow style, the rest of an unquoted password after a comma becomes a key without a value.
                var pairs = map.Where(pair => pair.Value is not null || !path.Contains("authentication"));
                return new JsonObject(
                    pairs.Select(pair => KeyValuePair.Create(pair.Key, MaskNode(pair.Value, path.Add(pair.Key))))
                );
            case JsonArray items:
                return new JsonArray([.. items.Select(item => MaskNode(item, path))]);
            case not null when node.GetValueKind() is JsonValueKind.String or JsonValueKind.Number:
                var text = ValueParsers.GetText(node) ?? "";
                var shown = MaskSetting(path, text);
                return shown == text ? node.DeepClone() : shown;
            default:
                return node?.DeepClone();
        }
    }

    private string MaskSetting(ImmutableArray<string> path, string text)
    {
        var key = path[^1];
        if (path is [.., var section, _] && (section == "recovery_conf" || ServerSchema.IsParameterSection(section)))
        {
            return MaskParameter(key, text);
        }

        var declared = schema?.Find(path)?.Setting;
        var shown = path switch
        {
            _ when text.Length == 0 => text,
            _ when declared?.Has(SettingTraits.FromFile) == true => Mask,
            _ when declared?.Has(SettingTraits.Executable) == true => SecretMask.MaskCommand(text),
            _ when SecretMask.IsSecretKey(key) || path.Any(SecretSection().IsMatch) => Mask,
            [.., "callbacks", _] => SecretMask.MaskCommand(text),
            ["etcd" or "etcd3" or "consul", "url" or "proxy"] => RedactPatterns(text),
            _ when CommandKey().IsMatch(key) => SecretMask.MaskCommand(text),
            _ when HarmlessKey().IsMatch(key) || PlainValue().IsMatch(text) => RedactPatterns(text),
            _ => Mask,
        };
        return Remember(key, text, shown);
    }

    /// <summary>Remembers the parts of a value that are not shown, and returns <paramref name="shown"/>.</summary>
    private string Remember(string key, string value, string shown)
    {
        if (shown == value || string.IsNullOrWhiteSpace(value) || IsPublic(key))
        {
            return shown;
        }

        _secrets.UnionWith([value, Uri.EscapeDataString(value)]);
        if (key.EndsWith("conninfo", StringComparison.OrdinalIgnoreCase))
        {
            // The other parts are addresses and names, without which a log would be useless.
            _secrets.UnionWith(ConnectionPassword().Matches(value).Select(match => match.Groups["value"].Value));
            return shown;
        }

        // A program that rejects its arguments may print one of them, or a part of it.
        _parts.UnionWith(
            from argument in value.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            where SecretMask.MaskCommand($"true {argument}") == Mask
            from part in Separators().Split(argument)
            where part.Length >= MinPartLength && !shown.Contains(part, StringComparison.Ordinal)
            where !Ipv4Address().IsMatch(part)
            select part
        );
        return shown;
    }

    /// <summary>Returns whether the key names the place of a secret, although it looks like that of a secret.</summary>
    private static bool IsPublic(string key) =>
        key is "pgpass" or "CREDENTIALS_DIRECTORY"
        || key.EndsWith("_credential", StringComparison.OrdinalIgnoreCase)
        || key.EndsWith("_file", StringComparison.OrdinalIgnoreCase);

    [GeneratedRegex(
        """
            \A(
                scope|name|namespace|username|database|databases|plugin|type|mode|method|level|traceback_level
                | listen|address|connect_address|proxy_address|host|hosts|poolers|srv|dc|protocol|scheme|interface
                | allowlist|verify_client|sslmode|channel_binding|gssencmode|consistency|server_tokens|ciphers
                | certfile|keyfile|cafile|cacert|cert|sslcert|sslrootcert|sslcrl|dir|device|\w+_(file|dir)
                | (pg_hba|pg_ident)\w*|encoding|locale|initdb|create_replica_methods?|replicatefrom|primary_slot_name
                | synchronous_mode|failover_profile|on_pause_timeout|backends?|checkpoint|format|dateformat|kinds|file
                | client_addresses | client_database
            )\z
            """,
        RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture
    )]
    private static partial Regex HarmlessKey();

    [GeneratedRegex(@"command\z|\A(pre_promote|before_stop|post_bootstrap|post_init)\z", AnyCase)]
    private static partial Regex CommandKey();

    [GeneratedRegex(@"headers\z|\Aauth\z|\Aauth_data\z", AnyCase)]
    private static partial Regex SecretSection();

    [GeneratedRegex(@"\A(on|off|true|false|yes|no|-?[0-9]{1,12}(\.[0-9]+)? ?([kMGT]?B?|[mu]?s|min|h|d))?\z", AnyCase)]
    private static partial Regex PlainValue();

    [GeneratedRegex(@"\A([0-9]{1,3}\.){3}[0-9]{1,3}\z")]
    private static partial Regex Ipv4Address();

    [GeneratedRegex("""["'=:@&?/,;$()]""")]
    private static partial Regex Separators();

    [GeneratedRegex(
        @"password\s*=\s*('(?<value>(\\.|[^'\\])+)|(?<value>(\\.|[^\s&'])+))|://[^\s:/]*:(?<value>\S+)@",
        AnyCase
    )]
    private static partial Regex ConnectionPassword();

    [GeneratedRegex(@"(?<=://)[^\s""']{1,500}(?=@)")]
    private static partial Regex UrlUser();

    /// <summary>The path or the query of a URL, such as that of a webhook, can be its only credential.</summary>
    [GeneratedRegex(@"(?<key>https?://[^\s/?]{1,600}[/?])(?!patroni\b)[^\s""']+", AnyCase)]
    private static partial Regex UrlPath();

    [GeneratedRegex(
        """(?<key>(password|passwd|passphrase|secret|token|api.?key|authorization)s?("?:[ \t]*|[ \t]+(?=E?['"$]))|--(password|secret|token)[ \t]+|\bbearer[ \t]+).+""",
        AnyCase
    )]
    private static partial Regex LabeledSecret();

    /// <summary>
    /// The event of a configuration change quotes values that the configuration may no longer have. So does the log
    /// message about a changed parameter of an extension.
    /// </summary>
    [GeneratedRegex(
        """(?<key>( set to| changed from( [^\s"\[]{1,30} to)?| \(was) )["\[].*|(?<key>\bChanged \w+\.\S+ from )'.*""",
        AnyCase
    )]
    private static partial Regex ChangedSetting();
}
