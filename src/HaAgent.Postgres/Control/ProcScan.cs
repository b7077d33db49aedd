using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using HaAgent.Guard;

namespace HaAgent.Postgres.Control;

/// <summary>One process that works in a data directory.</summary>
/// <param name="Title">Its command line with blanks between the words; PostgreSQL's children write what they are
/// there.</param>
/// <param name="IsSingleUser">Whether it was started with <c>--single</c>.</param>
internal readonly record struct ProcEntry(int Pid, int ParentPid, string Title, bool IsSingleUser = false)
{
    /// <summary>
    /// A child of a postmaster: it calls itself <c>postgres: ...</c>. A postmaster's title is its command line.
    /// </summary>
    public bool IsChild => Title.StartsWith("postgres: ", StringComparison.Ordinal);
}

/// <summary>Finds the processes of a data directory through <c>/proc</c> only.</summary>
/// <remarks>
/// Nothing here reads the data directory: <c>/proc/PID/cwd</c> is answered from the kernel's
/// memory, so it works while the disk hangs. PostgreSQL's processes all work in their data directory; archive commands
/// do so too, but are not called postgres. They are ended by <see cref="Guard.ServerProcesses"/>.
/// </remarks>
internal static partial class ProcScan
{
    private const string Deleted = " (deleted)";

    /// <summary>
    /// The PostgreSQL processes whose working directory is one of <paramref name="directories"/> (canonical paths).
    /// </summary>
    /// <param name="known">See <see cref="DirectoryMatch.IsServerIn"/>.</param>
    public static List<ProcEntry> MembersOf(IReadOnlyCollection<string> directories, (long, long) known = default)
    {
        var found = new List<ProcEntry>();
        var paths = Utf8(directories);
        foreach (var pid in Pids())
        {
            if (DirectoryMatch.IsServerIn(pid, paths, known))
            {
                // Match at an argument boundary: a path may contain " --single".
                var commandLine = ReadSmall(pid, "cmdline");
                var isSingleUser = commandLine.AsSpan().IndexOf("\0--single"u8) >= 0;
                found.Add(new(pid, ParentOf(pid), TitleFrom(commandLine), isSingleUser));
            }
        }

        return found;
    }

    /// <summary>Whether the process works in one of the directories and is a PostgreSQL program.</summary>
    public static bool IsMember(int pid, IReadOnlyCollection<string> directories, (long, long) known = default) =>
        DirectoryMatch.IsServerIn(pid, Utf8(directories), known);

    /// <summary>The postmaster among <paramref name="members"/>; null when there is none.</summary>
    public static ProcEntry? PostmasterOf(List<ProcEntry> members)
    {
        // A new process that has not set its title yet still looks like its parent. So the postmaster is the one whose parent is not a member.
        foreach (var member in members)
        {
            if (
                !member.IsChild
                && !member.IsSingleUser
                && !members.Exists(other => other.Pid == member.ParentPid)
                && !IsFork(member.Pid)
            )
            {
                return member;
            }
        }

        return null;
    }

    /// <summary>Where the servers on this host work, as far as this user may know.</summary>
    public static List<string> DataDirectories() =>
        [.. Pids().Where(IsPostgres).Select(WorkingDirectory).OfType<string>().Distinct()];

    /// <summary>The children of a process, by a look at all processes.</summary>
    public static List<int> ChildrenOf(int parent) => [.. Pids().Where(pid => ParentOf(pid) == parent)];

    /// <summary>Titles of the children of a process. Much cheaper than a scan of all processes.</summary>
    public static List<string> ChildTitles(int pid)
    {
        var titles = new List<string>();
        var line = Encoding.ASCII.GetString(
            ReadSmall(pid, $"task/{pid.ToString(CultureInfo.InvariantCulture)}/children")
        );
        foreach (var word in line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            if (
                int.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out var child)
                && TitleOf(child) is { Length: > 0 } title
            )
            {
                titles.Add(title);
            }
        }

        return titles;
    }

    /// <summary>
    /// Seconds since the epoch at which the process started, by the present wall clock; null when it is gone.
    /// </summary>
    public static double? StartTime(int pid)
    {
        // Field 22, after the last ')' because the name in parentheses may hold anything. In clock ticks since boot.
        const double TicksPerSecond = 100; // USER_HZ, fixed for user space on every Linux architecture in use
        var fields = StatFields(pid);
        if (
            fields.Length < 20
            || !double.TryParse(fields[19], NumberStyles.None, CultureInfo.InvariantCulture, out var ticks)
        )
        {
            return null;
        }

        foreach (var line in File.ReadLines("/proc/stat"))
        {
            if (
                line.StartsWith("btime ", StringComparison.Ordinal)
                && double.TryParse(line.AsSpan(6), NumberStyles.None, CultureInfo.InvariantCulture, out var boot)
            )
            {
                return boot + (ticks / TicksPerSecond);
            }
        }

        return null;
    }

    /// <summary>A copy of its parent that has executed no program of its own, as a postmaster's children are.</summary>
    public static bool IsFork(int pid)
    {
        const int ForkedOnly = 0x40; // PF_FORKNOEXEC, in field 9
        return StatFields(pid) is { Length: > 6 } fields
            && long.TryParse(fields[6], NumberStyles.None, CultureInfo.InvariantCulture, out var flags)
            && (flags & ForkedOnly) != 0;
    }

    /// <summary>What the process has read from files so far; 0 when that cannot be told.</summary>
    public static long BytesRead(int pid)
    {
        const string Field = "rchar: "; // proc(5), the first line of /proc/PID/io
        var text = Encoding.ASCII.GetString(ReadSmall(pid, "io"));
        return
            text.StartsWith(Field, StringComparison.Ordinal)
            && long.TryParse(
                text.AsSpan(Field.Length, text.IndexOf('\n', StringComparison.Ordinal) - Field.Length),
                NumberStyles.None,
                CultureInfo.InvariantCulture,
                out var bytes
            )
            ? bytes
            : 0;
    }

    public static string TitleOf(int pid) => TitleFrom(ReadSmall(pid, "cmdline"));

    public static string? WorkingDirectory(int pid)
    {
        var link = ReadLink(pid, "cwd");
        return link is not null && link.EndsWith(Deleted, StringComparison.Ordinal) ? link[..^Deleted.Length] : link;
    }

    /// <summary>By executable; by name where the link cannot be read.</summary>
    public static bool IsPostgres(int pid)
    {
        var executable = ReadLink(pid, "exe");
        if (executable is null)
        {
            return Encoding.UTF8.GetString(ReadSmall(pid, "comm")).TrimEnd('\n') is "postgres" or "postmaster";
        }

        // Packages replace the file under a running server: the link then ends in " (deleted)".
        var name = executable.EndsWith(Deleted, StringComparison.Ordinal) ? executable[..^Deleted.Length] : executable;
        return name[(name.LastIndexOf('/') + 1)..] is "postgres" or "postmaster";
    }

    private static byte[][] Utf8(IEnumerable<string> paths) => [.. paths.Select(Encoding.UTF8.GetBytes)];

    private static string TitleFrom(byte[] commandLine) =>
        Encoding.UTF8.GetString(commandLine).Replace('\0', ' ').TrimEnd();

    private static int ParentOf(int pid) =>
        StatFields(pid) is { Length: > 1 } fields
        && int.TryParse(fields[1], NumberStyles.None, CultureInfo.InvariantCulture, out var parent)
            ? parent
            : 0;

    /// <summary>In clock ticks, with that of its children that have ended: fields 14 to 17 in proc(5). 0 when it is gone.</summary>
    public static long ProcessorTicks(int pid) =>
        StatFields(pid).Skip(11).Take(4).Sum(field => long.Parse(field, CultureInfo.InvariantCulture));

    private static string[] StatFields(int pid)
    {
        var text = Encoding.UTF8.GetString(ReadSmall(pid, "stat"));
        var close = text.LastIndexOf(')');
        return close < 0 ? [] : text[(close + 1)..].Split(' ', StringSplitOptions.RemoveEmptyEntries);
    }

    private static IEnumerable<int> Pids()
    {
        foreach (var path in Directory.EnumerateDirectories("/proc"))
        {
            if (
                int.TryParse(path.AsSpan("/proc/".Length), NumberStyles.None, CultureInfo.InvariantCulture, out var pid)
            )
            {
                yield return pid;
            }
        }
    }

    /// <summary>Empty when the process is gone or belongs to somebody else.</summary>
    private static byte[] ReadSmall(int pid, string name)
    {
        try
        {
            return File.ReadAllBytes($"/proc/{pid.ToString(CultureInfo.InvariantCulture)}/{name}");
        }
        catch (IOException)
        {
            return [];
        }
        catch (UnauthorizedAccessException)
        {
            return [];
        }
    }

    private static unsafe string? ReadLink(int pid, string name)
    {
        const int Longest = 4096;
        var buffer = stackalloc byte[Longest];
        var length = ReadLink($"/proc/{pid.ToString(CultureInfo.InvariantCulture)}/{name}", buffer, Longest);
        return length > 0 ? Encoding.UTF8.GetString(buffer, (int)length) : null;
    }

    [LibraryImport("libc", EntryPoint = "readlink", StringMarshalling = StringMarshalling.Utf8)]
    private static unsafe partial nint ReadLink(string path, byte* buffer, nint size);
}
