using System.Text.RegularExpressions;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Linux;
using HaAgent.Platform.Text;
using HaAgent.Postgres.Configuration.Settings;

namespace HaAgent.Postgres.Connections.Libpq;

/// <summary>The password file that walreceivers and tools read (libpq documentation, "The Password File").</summary>
internal static partial class PassFile
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>
    /// Returns the file's content, with one line for each user that has a password. If the host is a socket directory,
    /// each user gets a second line for <c>localhost</c>, which is the name that libpq looks up for a socket.
    /// </summary>
    public static string Render(UpstreamAddress target, params UserCredentials[] users)
    {
        string[] hosts = target.Host.StartsWith('/') ? [target.Host, "localhost"] : [target.Host];
        var lines =
            from user in users
            where user.Password is not null
            from host in hosts
            select FormatLine(host, target.Port, user);
        return string.Concat(lines.Distinct().Select(line => line + "\n"));
    }

    /// <summary>
    /// Writes the file with mode 0600, because libpq ignores a file that other users can access. Does nothing if no
    /// password is configured.
    /// </summary>
    public static void Write(string path, UpstreamAddress target, params UserCredentials[] users) =>
        Write(path, Render(target, users));

    /// <summary>Writes the result of <see cref="Render"/>, unless it is empty.</summary>
    public static void Write(string path, string content)
    {
        if (content.Length > 0)
        {
            UnixFileSystem.CreatePrivateDirectories(Path.GetDirectoryName(path)!);
            AtomicFile.WriteIfDifferent(path, content, OwnerOnly);
        }
    }

    /// <summary>Returns whether libpq would find the passwords of <paramref name="content"/> in the file.</summary>
    public static bool Provides(string path, string content) =>
        string.Concat(ReadLines(path).Where(line => !IsForOtherLogin(line, content))) == content;

    /// <summary>
    /// Writes the content, but keeps the file's lines for other servers and users. Two agents that share the path
    /// would otherwise overwrite each other's repairs forever.
    /// </summary>
    public static void Repair(string path, string content) =>
        Write(path, content + string.Concat(ReadLines(path).Where(line => IsForOtherLogin(line, content))));

    /// <summary>Returns the lines with their line ends; none unless the file is private to this user.</summary>
    private static IEnumerable<string> ReadLines(string path) =>
        OwnedFile.IsOwnedRegularFile(path) && File.GetUnixFileMode(path) == OwnerOnly
            ? LosslessText
                .ReadFile(path)
                .Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries)
                .Select(line => line + "\n")
            : [];

    private static bool IsForOtherLogin(string line, string content) =>
        SpecificLogin().Match(line) is { Success: true, Value: var login }
        && !content.Split('\n').Any(own => own.StartsWith(login, StringComparison.Ordinal));

    /// <summary>Matches <c>HOST:PORT:*:USER:</c>. A line with more wildcards could hide the agent's own line.</summary>
    [GeneratedRegex(@"^(\\.|[^\\:*])+:[0-9]+:\*:(\\.|[^\\:*])+:")]
    private static partial Regex SpecificLogin();

    private static string FormatLine(string host, int port, UserCredentials user) =>
        $"{Escape(host)}:{port}:*:{Escape(user.Username ?? "*")}:{Escape(user.Password!)}";

    private static string Escape(string text) =>
        text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace(":", "\\:", StringComparison.Ordinal);
}
