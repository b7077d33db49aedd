using System.Text.RegularExpressions;
using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Platform.Processes;
using HaAgent.Postgres.Server.Control;

namespace HaAgent.Postgres.Server.Monitoring;

/// <summary>Logs the exit of the postmaster, with the probable cause if the agent did not request the exit.</summary>
/// <remarks>
/// The postmaster is not a child of the agent, so its exit status is unavailable. The cause is derived from
/// <c>postmaster.pid</c> and the server log.
/// </remarks>
internal sealed partial class ExitReporter(ServerContext context)
{
    private const int MaxLogLines = 4;

    private static readonly TimeSpan DiskTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Logs the exit. Does not block, and throws no I/O errors.</summary>
    /// <param name="exited">The last known state of the process.</param>
    public async Task ReportAsync(ServerProcess exited)
    {
        if (exited is not ServerProcess.Running { Pid: var pid })
        {
            return; // A single-user backend belongs to a job, such as initdb, which reports its own result.
        }

        if (context.Postmaster.WasStopRequested(pid))
        {
            PgLog.Stopped(context.PostmasterLog);
            return;
        }

        string? cause;
        try
        {
            // Use the thread pool. The server log may be on another disk, and if that disk hangs, it must not block the
            // thread that reads the data directory.
            cause = await Task.Run(() => FindCause(pid)).WaitAsync(DiskTimeout, context.Clock);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or TimeoutException)
        {
            cause = $"the cause is unknown, because the server's files cannot be read ({e.Message})";
        }

        if (cause is null)
        {
            PgLog.Stopped(context.PostmasterLog);
        }
        else
        {
            PgLog.ExitedUnexpectedly(context.PostmasterLog, pid, cause);
        }
    }

    /// <summary>
    /// Returns the last lines of the server log that may explain an exit. Other lines are omitted, because they can
    /// contain SQL text.
    /// </summary>
    internal static List<string> SelectLogLines(string log)
    {
        var lines = log.Split('\n');
        var start = Array.FindLastIndex(lines, StartupLine().IsMatch) + 1;
        return [.. lines[start..].Where(line => ExitLine().IsMatch(line)).TakeLast(MaxLogLines).Select(MaskSecrets)];
    }

    /// <summary>PostgreSQL quotes a failed command, such as <c>recovery_end_command</c>, with its arguments.</summary>
    private static string MaskSecrets(string line) =>
        CredentialMask.MaskCredentials(QuotedCommand().Replace(line, SecretMask.Text));

    /// <summary>Returns the probable cause of the exit, followed by the relevant lines of the server log.</summary>
    /// <returns>
    /// The text, or null if the data directory is still being created. In that case the server was a temporary one, and
    /// the job that started it reports the result.
    /// </returns>
    private string? FindCause(int pid)
    {
        if (context.CreationMarker.Exists)
        {
            return null;
        }

        var cause =
            PostmasterPidFile.TryRead(context.DataDirectory)?.Pid == pid
                ? "postmaster.pid was left behind, so the postmaster crashed or was killed, for example by the OOM killer"
                : "it was stopped from outside the agent, or shut down after an error";
        var path = context.FindCollectorLog() ?? context.Options.PostmasterLog;
        var lines = SelectLogLines(LogTail.ReadEnd(path));
        return lines.Count == 0 ? cause : $"{cause}. From {path}:\n{string.Join('\n', lines)}";
    }

    [GeneratedRegex("LOG:  (starting PostgreSQL|database system is ready)")]
    private static partial Regex StartupLine();

    [GeneratedRegex("""(?<=command ").*(?=")""")]
    private static partial Regex QuotedCommand();

    [GeneratedRegex(
        """
            PANIC:
            | FATAL:\s\s(?!terminating\sconnection|the\sdatabase\ssystem\sis)
            | LOG:\s\s(received\s\w+\sshutdown\srequest | shutting\sdown\s(due|because|at))
            | LOG:\s\sperforming\simmediate\sshutdown
            | LOG:\s\s[^:]*was\sterminated\sby\ssignal
            """,
        RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture
    )]
    private static partial Regex ExitLine();
}
