using System.Text;
using HaAgent.Guard;
using HaAgent.Postgres.Rejoin;

namespace HaAgent.Postgres.Config;

/// <summary>The list in <c>unix_socket_directories</c>, without the folders that would break a rewind from this server.</summary>
/// <remarks>
/// <c>pg_rewind</c> copies every file of the leader's data directory. It fails when it finds a socket, after it has begun to change files, and
/// no option excludes one. So no server gets a socket there.
/// </remarks>
internal static class SocketDirectories
{
    public const string Parameter = "unix_socket_directories";

    /// <summary>The items of the list. They may be in double quotes, with quotes inside doubled.</summary>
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

    /// <summary>The list without folders in the data directory. If none is left, a folder beside the data directory.</summary>
    /// <returns>Null when the list can stay as it is.</returns>
    public static string? Outside(string list, PostgresOptions options)
    {
        var items = Split(list);
        var outside = items.FindAll(item => !IsAmongTheData(item, options));
        return outside.Count == items.Count
            ? null
            : string.Join(", ", (outside.Count == 0 ? [options.SocketsBeside] : outside).Select(Quoted));
    }

    /// <summary>PostgreSQL reads a relative name as one below its data directory. An abstract socket (<c>@name</c>) is no file.</summary>
    private static bool IsAmongTheData(string item, PostgresOptions options)
    {
        var path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(item, options.DataDirectory));
        return !item.StartsWith('@')
            && (
                path == options.DataDirectory || path.StartsWith(options.DataDirectory + "/", StringComparison.Ordinal)
            );
    }

    /// <summary>
    /// A folder for this server only, because the rules for clients may trust everybody who can reach the socket. It is relative, like the name
    /// that it replaces, so that it is short enough for a socket. The agent itself still connects by TCP. Asks the disk.
    /// </summary>
    public static string Beside(PostgresOptions options) =>
        Path.GetRelativePath(
            DataDirectoryKey.Resolve(options.DataDirectory),
            DataDirectoryKey.Resolve(NeighbourFile.Of(options, "sockets"))
        );

    private static string Quoted(string item) =>
        item.AsSpan().ContainsAny(",\"") ? $"\"{item.Replace("\"", "\"\"", StringComparison.Ordinal)}\"" : item;
}
