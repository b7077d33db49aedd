using System.Globalization;
using System.Text;

namespace HaAgent.Postgres.Configuration.Settings;

/// <summary>Parses and checks <c>unix_socket_directories</c>.</summary>
internal static class SocketDirectories
{
    public const string Parameter = "unix_socket_directories";

    /// <summary>The name of a socket file consists of this prefix and the port.</summary>
    public const string FilePrefix = ".s.PGSQL.";

    /// <summary>The size of <c>sun_path</c> on Linux, without the terminating zero byte.</summary>
    public const int MaxPathBytes = 107;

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

            if (quoted && list.AsSpan(i).StartsWith("\"\""))
            {
                item.Append('"');
                i++;
            }
            else if (c == '"' && (quoted || string.IsNullOrWhiteSpace(item.ToString())))
            {
                // As in PostgreSQL, a quote inside an unquoted item is an ordinary character.
                quoted = !quoted;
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

    /// <summary>Returns the directory through which the agent connects: the first absolute path, if any.</summary>
    public static string? FindFirstAbsolute(string list) => Split(list).Find(item => item.StartsWith('/'));

    /// <summary>
    /// Returns the absolute path of each directory in the list. An abstract socket (<c>@name</c>) has no directory and
    /// is omitted.
    /// </summary>
    /// <param name="dataDirectory">The directory against which PostgreSQL resolves a relative path.</param>
    public static IEnumerable<string> Resolve(string list, string dataDirectory) =>
        Split(list)
            .Where(item => !item.StartsWith('@'))
            .Select(item => Path.TrimEndingDirectorySeparator(Path.GetFullPath(item, dataDirectory)));

    /// <summary>Returns the path of the socket that a server with this port creates in the directory.</summary>
    public static string GetSocketPath(string directory, int port) =>
        Path.Join(directory, FilePrefix + port.ToString(CultureInfo.InvariantCulture));

    /// <summary>Returns whether the path of a socket in this directory exceeds <see cref="MaxPathBytes"/>.</summary>
    public static bool IsTooLong(string directory, int port) =>
        Encoding.UTF8.GetByteCount(GetSocketPath(directory, port)) > MaxPathBytes;
}
