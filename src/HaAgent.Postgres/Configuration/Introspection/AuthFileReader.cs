using HaAgent.Model.Settings;
using HaAgent.Postgres.Configuration.Versions;

namespace HaAgent.Postgres.Configuration.Introspection;

/// <summary>
/// Reads the rules of a running server's <c>pg_hba.conf</c> and <c>pg_ident.conf</c>, without comments.
/// </summary>
internal static class AuthFileReader
{
    private static readonly string[] ConnectionTypes =
    [
        "local",
        "host",
        "hostssl",
        "hostnossl",
        "hostgssenc",
        "hostnogssenc",
    ];
    private static readonly string[] IncludeDirectives = ["include", "include_if_exists", "include_dir"];

    /// <summary>
    /// Returns the lines that begin with a connection type or, since PostgreSQL 16, an include directive.
    /// </summary>
    /// <exception cref="ConfigurationException">The file cannot be read.</exception>
    public static List<string> ReadHbaRules(string path, PostgresVersion version) =>
        [
            .. ReadRules(path)
                .Where(rule =>
                    StartsWithKeyword(rule, ConnectionTypes)
                    || (version.Major >= 16 && StartsWithKeyword(rule, IncludeDirectives))
                ),
        ];

    /// <exception cref="ConfigurationException">The file cannot be read.</exception>
    public static List<string> ReadRules(string path)
    {
        string text;
        try
        {
            text = File.ReadAllText(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ConfigurationException($"Failed to read {Path.GetFileName(path)}: {e.Message}");
        }

        // A backslash at the end of a line joins that line with the next one.
        return
        [
            .. text.Replace("\r\n", "\n", StringComparison.Ordinal)
                .Replace("\\\n", " ", StringComparison.Ordinal)
                .Split('\n')
                .Select(line => line.Trim())
                .Where(line => line is [not '#', ..]),
        ];
    }

    private static bool StartsWithKeyword(string rule, string[] keywords) =>
        keywords.Contains(rule.Split(' ', '\t')[0]);
}
