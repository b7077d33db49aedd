using System.Text;
using HaAgent.Guard.Linux;

namespace HaAgent.Postgres.Settings;

/// <summary>Parses <c>unix_socket_directories</c> and keeps sockets out of the data directory.</summary>
/// <remarks>
/// <c>pg_rewind</c> copies every file in the leader's data directory and has no option to exclude one. A socket there
/// makes the tool fail after it has already changed files.
/// </remarks>
internal static class SocketDirectories
{
    public const string Parameter = "unix_socket_directories";

    /// <summary>
    /// Splits a <c>unix_socket_directories</c> value. Items may be enclosed in double quotes, with inner quotes
    /// doubled.
    /// </summary>
    public static List<string> Split(string list)
    {
        var items = new List<string>();
        var item = new StringBuilder();
        var quoted = false;
        for (var i = 0; i <= list.Length; i++)
        {
            var c = i < list.Length ? list[i] : ',';

            // As in PostgreSQL, a quote inside an unquoted item is an ordinary character.
            if (c == '"' && (quoted || string.IsNullOrWhiteSpace(item.ToString())))
            {
                var doubled = quoted && i + 1 < list.Length && list[i + 1] == '"';
                i += doubled ? 1 : 0;
                quoted = doubled || !quoted;
                item.Append(doubled ? "\"" : "");
            }
            else if (c == ',' && !quoted)
            {
                items.Add(item.ToString().Trim());
                item.Clear();
            }
            else
            {
                item.Append(c);
            }
        }

        items.RemoveAll(name => name.Length == 0);
        return items;
    }

    /// <summary>
    /// Removes from the list the directories that are inside the data directory. If none remain, substitutes the result
    /// of <see cref="GetFallbackDirectory"/>.
    /// </summary>
    /// <returns>The new list, or null if no change is needed.</returns>
    public static string? MoveOutOfDataDirectory(string list, PostgresOptions options)
    {
        var items = Split(list);
        var outside = items.FindAll(item => !IsInDataDirectory(item, options));
        if (outside.Count == items.Count)
        {
            return null;
        }

        return string.Join(", ", (outside.Count == 0 ? [options.FallbackSocketDirectory] : outside).Select(Quote));
    }

    /// <summary>
    /// Returns whether a socket directory is inside the data directory. PostgreSQL resolves a relative path against the
    /// data directory. Returns false for an abstract socket (<c>@name</c>), which has no file.
    /// </summary>
    private static bool IsInDataDirectory(string item, PostgresOptions options)
    {
        var path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(item, options.DataDirectory));
        return !item.StartsWith('@')
            && (
                path == options.DataDirectory || path.StartsWith(options.DataDirectory + "/", StringComparison.Ordinal)
            );
    }

    /// <summary>Returns a socket directory that only this server uses. Performs blocking I/O.</summary>
    /// <remarks>
    /// The directory must be private, because <c>pg_hba.conf</c> may trust every user who can reach the socket. The
    /// path is relative to the data directory, so that it fits the length limit of socket paths. The agent connects
    /// only to sockets with an absolute path, so it uses TCP instead.
    /// </remarks>
    public static string GetFallbackDirectory(PostgresOptions options) =>
        Path.GetRelativePath(
            DataDirectoryKey.Resolve(options.DataDirectory),
            DataDirectoryKey.Resolve(SidecarFile.GetPath(options, "sockets"))
        );

    private static string Quote(string item) =>
        item.AsSpan().ContainsAny(",\"") ? $"\"{item.Replace("\"", "\"\"", StringComparison.Ordinal)}\"" : item;
}
