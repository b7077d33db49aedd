using HaAgent.Core.Settings;

namespace HaAgent.Postgres.Describing;

/// <summary>
/// Reads the rules of a running server's <c>pg_hba.conf</c> and <c>pg_ident.conf</c>, without comments.
/// </summary>
internal static class AccessFile
{
    private static readonly string[] Connections =
    [
        "local",
        "host",
        "hostssl",
        "hostnossl",
        "hostgssenc",
        "hostnogssenc",
    ];
    private static readonly string[] Includes = ["include", "include_if_exists", "include_dir"];

    /// <exception cref="ConfigurationException">The file cannot be read.</exception>
    public static List<string> HbaRules(string path, PostgresVersion version) =>
        [.. Rules(path).Where(rule => IsOneOf(rule, Connections) || (version.Major >= 16 && IsOneOf(rule, Includes)))];

    /// <exception cref="ConfigurationException">The file cannot be read.</exception>
    public static List<string> IdentRules(string path) => Rules(path);

    private static List<string> Rules(string path)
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

        // A backslash at the end of a line joins it with the next one.
        return
        [
            .. text.Replace("\r\n", "\n", StringComparison.Ordinal)
                .Replace("\\\n", " ", StringComparison.Ordinal)
                .Split('\n')
                .Select(line => line.Trim())
                .Where(line => line is [not '#', ..]),
        ];
    }

    private static bool IsOneOf(string rule, string[] words) => words.Contains(rule.Split(' ', '\t')[0]);
}
