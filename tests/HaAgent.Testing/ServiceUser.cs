using System.ComponentModel;
using System.Globalization;
using System.Runtime.InteropServices;
using HaAgent.Platform.Linux;

namespace HaAgent.Testing;

/// <summary>
/// The unprivileged user that runs the servers and the agents, because PostgreSQL refuses to run as root.
/// </summary>
/// <remarks>
/// If the tests run as root, this is <c>postgres</c>, or <c>nobody</c> if no package has created <c>postgres</c>. If
/// they do not run as root, this is the current user.
/// </remarks>
public static class ServiceUser
{
    private static readonly Lazy<PasswdEntry> AccountForRoot = new(() =>
        ReadAccount("postgres")
        ?? ReadAccount("nobody")
        ?? throw new InvalidOperationException("Neither the user \"postgres\" nor \"nobody\" exists.")
    );

    public static bool IsRoot => Libc.geteuid() == 0;

    public static string Name => IsRoot ? AccountForRoot.Value.Name : Environment.UserName;

    /// <summary>
    /// The arguments to put before a command so that it runs as this user. Empty unless the tests run as root.
    /// </summary>
    public static IReadOnlyList<string> CommandPrefix =>
        IsRoot ? ["setpriv", $"--reuid={Name}", $"--regid={AccountForRoot.Value.Gid}", "--init-groups", "--"] : [];

    /// <summary>
    /// Like <see cref="CommandPrefix"/>, but with the ambient capabilities for a floating IP address. Requires root.
    /// </summary>
    public static IReadOnlyList<string> CommandPrefixWithNetworkCapabilities =>
        [.. CommandPrefix.SkipLast(1), "--inh-caps=+net_admin,+net_raw", "--ambient-caps=+net_admin,+net_raw", "--"];

    /// <summary>Makes this user the owner of a file or directory.</summary>
    public static void TakeOwnership(string path)
    {
        if (IsRoot)
        {
            Check(Libc.chown(path, AccountForRoot.Value.Uid, AccountForRoot.Value.Gid), $"chown {path}");
        }
    }

    /// <summary>Creates a directory that this user owns.</summary>
    public static string CreateDirectory(string path, UnixFileMode mode)
    {
        Directory.CreateDirectory(path);
        File.SetUnixFileMode(path, mode);
        TakeOwnership(path);
        return path;
    }

    /// <summary>
    /// Switches the current process from root to this user. <see cref="Revert"/> can undo the switch, but child
    /// processes cannot become root again.
    /// </summary>
    public static void Become()
    {
        var (name, uid, gid, home) = AccountForRoot.Value;
        Check(Libc.initgroups(name, gid), "initgroups");
        Check(Libc.setresgid(gid, gid, gid), "setresgid");
        Check(Libc.setresuid(uid, uid, saved: 0), "setresuid");

        // A change of user makes root the owner of /proc/self. Undo that, because the runtime and the tests read it.
        Check(Libc.prctl(Libc.PR_SET_DUMPABLE, 1, 0, 0, 0), "prctl");
        Environment.SetEnvironmentVariable("HOME", home);
        Environment.SetEnvironmentVariable("USER", name);
        Environment.SetEnvironmentVariable("LOGNAME", name);
        Directory.SetCurrentDirectory("/");
    }

    /// <summary>Restores root's privileges after <see cref="Become"/>.</summary>
    public static void Revert() => Check(Libc.setresuid(0, 0, 0), "setresuid");

    private static PasswdEntry? ReadAccount(string name) =>
        File.ReadLines("/etc/passwd")
            .Select(line => line.Split(':'))
            .Where(fields => fields[0] == name)
            .Select(fields => new PasswdEntry(name, ParseId(fields[2]), ParseId(fields[3]), Home: fields[5]))
            .FirstOrDefault();

    private static uint ParseId(string text) => uint.Parse(text, CultureInfo.InvariantCulture);

    private static void Check(int result, string call)
    {
        if (result != 0)
        {
            throw new Win32Exception($"{call}: {Marshal.GetLastPInvokeErrorMessage()}");
        }
    }

    private sealed record PasswdEntry(string Name, uint Uid, uint Gid, string Home);
}
