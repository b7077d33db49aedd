using System.Text.RegularExpressions;

namespace HaAgent.Postgres.Configuration.Introspection;

/// <summary>
/// Parses connection settings as libpq does: from a connection string, with the <c>PG*</c> environment variables as
/// defaults.
/// </summary>
public static partial class LibpqSettings
{
    private static readonly (string Key, string Variable)[] EnvironmentVariables =
    [
        ("host", "PGHOST"),
        ("port", "PGPORT"),
        ("dbname", "PGDATABASE"),
        ("user", "PGUSER"),
        ("password", "PGPASSWORD"),
        ("sslmode", "PGSSLMODE"),
        ("sslcert", "PGSSLCERT"),
        ("sslkey", "PGSSLKEY"),
        ("sslpassword", "PGSSLPASSWORD"),
        ("sslrootcert", "PGSSLROOTCERT"),
        ("sslcrl", "PGSSLCRL"),
        ("sslcrldir", "PGSSLCRLDIR"),
        ("gssencmode", "PGGSSENCMODE"),
        ("channel_binding", "PGCHANNELBINDING"),
        ("sslnegotiation", "PGSSLNEGOTIATION"),
    ];

    /// <summary>Combines a connection string with the environment.</summary>
    /// <param name="dsn">
    /// <c>key=value …</c> or <c>postgresql://user@host:port/dbname?key=value</c>. Null to use only the environment.
    /// </param>
    /// <returns>The settings, keyed by libpq keyword, or null if <paramref name="dsn"/> is malformed.</returns>
    public static Dictionary<string, string>? Read(string? dsn, IReadOnlyDictionary<string, string> environment)
    {
        var settings = dsn is null ? [] : Parse(dsn);
        foreach (var (key, variable) in EnvironmentVariables)
        {
            if (environment.GetValueOrDefault(variable) is { Length: > 0 } value)
            {
                settings?.TryAdd(key, value);
            }
        }

        return settings;
    }

    private static Dictionary<string, string>? Parse(string dsn)
    {
        var isUri =
            dsn.StartsWith("postgres://", StringComparison.Ordinal)
            || dsn.StartsWith("postgresql://", StringComparison.Ordinal);
        return isUri ? ParseUri(dsn) : ParseKeywordValues(dsn);
    }

    private static Dictionary<string, string>? ParseUri(string uri)
    {
        var rest = uri[(uri.IndexOf("://", StringComparison.Ordinal) + 3)..];
        var queryStart = rest.IndexOf('?', StringComparison.Ordinal);
        var query = queryStart < 0 ? "" : rest[(queryStart + 1)..];
        rest = queryStart < 0 ? rest : rest[..queryStart];
        var slash = rest.IndexOf('/', StringComparison.Ordinal);
        var authority = slash < 0 ? rest : rest[..slash];
        var userEnd = authority.LastIndexOf('@');
        var userInfo = userEnd < 0 ? "" : authority[..userEnd];
        var hostAndPort = authority[(userEnd + 1)..];
        var passwordStart = userInfo.IndexOf(':', StringComparison.Ordinal);
        var portStart = hostAndPort.LastIndexOf(':');
        var hasPort = portStart > hostAndPort.LastIndexOf(']');
        var settings = new Dictionary<string, string>(StringComparer.Ordinal);
        AddIfNotEmpty("user", passwordStart < 0 ? userInfo : userInfo[..passwordStart]);
        AddIfNotEmpty("password", passwordStart < 0 ? "" : userInfo[(passwordStart + 1)..]);
        AddIfNotEmpty("host", (hasPort ? hostAndPort[..portStart] : hostAndPort).Trim('[', ']'));
        AddIfNotEmpty("port", hasPort ? hostAndPort[(portStart + 1)..] : "");
        AddIfNotEmpty("dbname", slash < 0 ? "" : rest[(slash + 1)..]);
        foreach (var pair in query.Split('&', StringSplitOptions.RemoveEmptyEntries))
        {
            var equals = pair.IndexOf('=', StringComparison.Ordinal);
            if (equals <= 0)
            {
                return null;
            }

            AddIfNotEmpty(pair[..equals], pair[(equals + 1)..]);
        }

        return settings;

        void AddIfNotEmpty(string key, string value)
        {
            if (value.Length > 0)
            {
                settings[key] = Uri.UnescapeDataString(value);
            }
        }
    }

    /// <summary>
    /// Parses the keyword/value form. A value may be enclosed in single quotes, and a backslash escapes the next
    /// character.
    /// </summary>
    private static Dictionary<string, string>? ParseKeywordValues(string text)
    {
        var match = KeywordValues().Match(text);
        var settings = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (key, value) in match.Groups["key"].Captures.Zip(match.Groups["value"].Captures))
        {
            settings[key.Value] = EscapedCharacter().Replace(value.Value, "$1");
        }

        return match.Success ? settings : null;
    }

    [GeneratedRegex(
        """
            \A (?> \s* (?<key>[^\s=]+) \s* = (?>\s*)
                   (?: ' (?<value>(?:\\.|[^'\\])*) '    # quoted
                     | (?!') (?<value>(?:\\.|\S)*) )    # or up to the next space
            )* \s* \z
            """,
        RegexOptions.IgnorePatternWhitespace | RegexOptions.Singleline
    )]
    private static partial Regex KeywordValues();

    [GeneratedRegex(@"\\(.)", RegexOptions.Singleline)]
    private static partial Regex EscapedCharacter();
}
