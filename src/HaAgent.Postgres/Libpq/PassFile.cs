using System.Globalization;
using HaAgent.Postgres.FileSystem;
using HaAgent.Postgres.Settings;

namespace HaAgent.Postgres.Libpq;

/// <summary>The password file that walreceivers and tools read (libpq documentation, "The Password File").</summary>
internal static class PassFile
{
    /// <summary>
    /// Returns the file's content, with one line for each user that has a password. If the host is a socket directory,
    /// each user gets a second line for <c>localhost</c>, which is the name that libpq looks up for a socket.
    /// </summary>
    public static string Render(UpstreamAddress target, params UserCredentials[] users)
    {
        var lines = new List<string>();
        foreach (var user in users)
        {
            if (user.Password is null)
            {
                continue;
            }

            lines.Add(FormatLine(target.Host, target.Port, user));
            if (target.Host.StartsWith('/'))
            {
                lines.Add(FormatLine("localhost", target.Port, user));
            }
        }

        return string.Concat(lines.Distinct().Select(line => line + "\n"));
    }

    /// <summary>
    /// Writes the file with mode 0600, because libpq ignores a file that other users can access. Does nothing if no
    /// password is configured.
    /// </summary>
    public static void Write(string path, UpstreamAddress target, params UserCredentials[] users) =>
        Write(path, Render(target, users));

    private static void Write(string path, string content)
    {
        if (content.Length > 0)
        {
            UnixFileSystem.CreatePrivateDirectories(Path.GetDirectoryName(path)!);
            AtomicFile.WriteIfDifferent(path, content, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }
    }

    /// <summary>Writes the file for a server that may be on any of several hosts.</summary>
    public static void Write(string path, IEnumerable<UpstreamAddress> targets, UserCredentials user) =>
        Write(path, string.Concat(targets.Select(target => Render(target, user))));

    private static string FormatLine(string host, int port, UserCredentials user) =>
        string.Join(
            ':',
            Escape(host),
            port.ToString(CultureInfo.InvariantCulture),
            "*",
            user.Username is { } name ? Escape(name) : "*",
            Escape(user.Password!)
        );

    private static string Escape(string text) =>
        text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace(":", "\\:", StringComparison.Ordinal);
}
