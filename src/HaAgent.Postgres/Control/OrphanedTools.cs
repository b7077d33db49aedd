using System.Text;
using HaAgent.Core.Model;
using HaAgent.Guard;

namespace HaAgent.Postgres.Control;

/// <summary>
/// Ends tools that an earlier agent started on this data directory and that still run. Two at the same time would destroy the data.
/// </summary>
/// <remarks>
/// A killed agent leaves pg_basebackup, pg_rewind or an operator's program running. The agent with the lock of the data directory is the only agent there. So no agent
/// uses such a tool any more, and it is ended before anything else is done.
/// </remarks>
internal static class OrphanedTools
{
    /// <summary>
    /// A variable in the environment of the operator's programs that fill a data directory, with its path. Their children inherit it, also those
    /// that have left their parent.
    /// </summary>
    public const string Mark = "HAAGENT_FILLS";

    private static readonly string[] Names = ["pg_basebackup", "pg_rewind", "initdb"];
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);

    /// <returns>What was ended, for the log; empty if nothing was.</returns>
    /// <exception cref="IOException">A tool does not end, because it hangs in the kernel. Nothing else may be done until it ends.</exception>
    public static async Task<IReadOnlyList<string>> EndAsync(string dataDirectory, TimeProvider clock)
    {
        var ended = new List<string>();
        var deadline = Instant.Now(clock) + Patience;
        while (Find(dataDirectory) is { Count: > 0 } tools)
        {
            foreach (var (pid, name) in tools)
            {
                using var process = PidFd.TryOpen(pid);
                if (process?.Send(PidFd.SigKill) == true && !ended.Contains($"{name} ({pid})"))
                {
                    ended.Add($"{name} ({pid})");
                }
            }

            if (Instant.Now(clock) >= deadline)
            {
                throw new IOException(
                    $"{tools[0].Name} (pid {tools[0].Pid}) works on {dataDirectory} and cannot be ended"
                );
            }

            await Task.Delay(Pause, clock).ConfigureAwait(false);
        }

        return ended;
    }

    /// <summary>The processor time, in clock ticks, of all tools that work on this data directory now.</summary>
    public static long ProcessorTicks(string dataDirectory) =>
        Find(dataDirectory).Sum(tool => ProcScan.ProcessorTicks(tool.Pid));

    private static List<(int Pid, string Name)> Find(string dataDirectory)
    {
        var found = new List<(int, string)>();
        foreach (var folder in Directory.EnumerateDirectories("/proc"))
        {
            if (
                int.TryParse(Path.GetFileName(folder), out var pid)
                && Words(folder, "cmdline") is [var program, .. var words]
                && (
                    (Names.Contains(Path.GetFileName(program)) && words.Any(word => NamesIt(word, dataDirectory)))
                    || Words(folder, "environ").Contains($"{Mark}={dataDirectory}")
                )
                && DirectoryMatch.SeesSameDirectory(pid, dataDirectory)
            )
            {
                found.Add((pid, Path.GetFileName(program)));
            }
        }

        return found;
    }

    private static bool NamesIt(string word, string dataDirectory) =>
        word == dataDirectory || word.EndsWith('=' + dataDirectory, StringComparison.Ordinal);

    private static string[] Words(string folder, string file)
    {
        try
        {
            return Encoding
                .UTF8.GetString(File.ReadAllBytes(Path.Combine(folder, file)))
                .Split('\0', StringSplitOptions.RemoveEmptyEntries);
        }
        catch (IOException)
        {
            return []; // it has ended
        }
        catch (UnauthorizedAccessException)
        {
            return []; // not ours, so not a tool that we started
        }
    }
}
