using System.Text;
using System.Text.RegularExpressions;
using HaAgent.Core.Server;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Processes;
using HaAgent.Postgres.Runtime;
using HaAgent.Postgres.Wal;

namespace HaAgent.Postgres.Rewind;

/// <summary>Runs <c>archive_command</c> and <c>restore_command</c> for a former primary.</summary>
/// <remarks>As in PostgreSQL, the commands are run by a shell after their placeholders have been replaced.</remarks>
internal sealed partial class WalArchiveCommands(ServerContext context)
{
    /// <summary>The value for <c>%r</c>, chosen so that a command that cleans up the archive removes nothing.</summary>
    private const string OldestSegmentName = "000000010000000000000001";
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromMinutes(10);

    /// <summary>The limit for one segment in a demotion, during which the cluster's leader is down.</summary>
    private static readonly TimeSpan DemotionCommandTimeout = TimeSpan.FromMinutes(1);

    /// <summary>Like PostgreSQL's archiver, the agent tries three times, one second apart.</summary>
    private const int MaxAttempts = 3;
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ReadParameterTimeout = TimeSpan.FromSeconds(30);

    private volatile Task _backgroundArchiving = Task.CompletedTask;

    private string StatusDirectory => Path.Combine(context.DataDirectory, "pg_wal", "archive_status");

    /// <summary>
    /// Archives the segments that are marked as ready, if archiving is configured. The rewind will remove WAL of the
    /// old timeline, and that WAL may exist nowhere else. The first failure is logged and ends the archiving.
    /// </summary>
    public async Task ArchiveBeforeRewindAsync(CancellationToken cancellationToken)
    {
        await _backgroundArchiving.WaitAsync(cancellationToken);
        if (context.Configuration.ArchiveMode is "on" or "always")
        {
            await ArchiveReadySegmentsAsync("before the rewind", cancellationToken);
        }
    }

    /// <summary>
    /// Begins to archive the segments that a crashed primary has left, because that server is about to start as a
    /// standby. Does nothing for any other server. The first failure is logged and ends the archiving.
    /// </summary>
    /// <remarks>
    /// With <c>archive_mode = on</c>, the new primary regards these segments as archived, and a standby eventually
    /// removes them without archiving them. The start does not wait, because the cluster may need this standby.
    /// </remarks>
    public void BeginArchivingAfterCrash()
    {
        var hasCrashed = context.Readings.Latest.Directory is DataDirectory.Initialized { IsCrashedPrimary: true };
        if (hasCrashed && context.Configuration.ArchiveMode == "on" && _backgroundArchiving.IsCompleted)
        {
            // The command is not canceled when the agent exits, because that could leave a partial file in the archive.
            _backgroundArchiving = Task.Run(() =>
                StepRunner.RunAsync(context, "archiving WAL after the crash", logOnlyFailure: true, async () =>
                {
                    await ArchiveReadySegmentsAsync("after the crash", CancellationToken.None);
                    return null;
                })
            );
        }
    }

    /// <inheritdoc cref="IPostgresServer.ArchiveShutdownCheckpointAsync"/>
    public Task<StepResult> ArchiveShutdownCheckpointAsync(CancellationToken cancellationToken) =>
        StepRunner.RunAsync(context, "archiving the shutdown checkpoint", logOnlyFailure: true, async () =>
        {
            if (await ReadParameterAsync("archive_mode", cancellationToken) == "off")
            {
                return null;
            }

            var control = PgControlFile.Read(context.DataDirectory);
            var (timeline, lsn) = (control.Checkpoint.Timeline, control.Checkpoint.Lsn);
            var segment = WalSegment
                .List(Path.Combine(context.DataDirectory, "pg_wal"))
                .Find(segment => segment.Timeline == timeline && segment.Start <= lsn && lsn < segment.End);
            if (control.State != ControlState.ShutDown || segment is null)
            {
                return "PostgreSQL did not write a shutdown checkpoint, so the archive may lack the last commits";
            }

            // A standby can become a primary only on a new timeline, so it never appends to the archived segment.
            context.Files.WriteSignalFiles(asPrimary: false);
            return await ArchiveThroughAsync(segment.Name, cancellationToken) is { } problem
                ? $"{problem}. Archive pg_wal/{segment.Name} by hand before you promote a cluster that follows the archive"
                : null;
        });

    /// <summary>
    /// Restores a file into <c>pg_wal</c>. Returns false if that fails or no <c>restore_command</c> is configured.
    /// </summary>
    public async Task<bool> RestoreAsync(string file, CancellationToken cancellationToken)
    {
        if (!context.Configuration.RecoveryConf.TryGetValue("restore_command", out var template))
        {
            return false;
        }

        var result = await RunShellAsync(template, file, CommandTimeout, cancellationToken);
        return result.Succeeded && File.Exists(Path.Combine(context.DataDirectory, "pg_wal", file));
    }

    /// <summary>
    /// Returns the WAL segment that pg_rewind could not find, or null if it failed for another reason.
    /// </summary>
    internal static string? ParseMissingSegment(string errorOutput) =>
        MissingSegmentPattern().Match(errorOutput) is { Success: true } match ? match.Groups["file"].Value : null;

    internal static string ExpandPlaceholders(string template, string file, string path)
    {
        var text = new StringBuilder();
        for (var i = 0; i < template.Length; i++)
        {
            if (template[i] != '%' || i + 1 == template.Length)
            {
                text.Append(template[i]);
                continue;
            }

            i++;
            _ = template[i] switch
            {
                'f' => text.Append(file),
                'p' => text.Append(path),
                'r' => text.Append(OldestSegmentName),
                '%' => text.Append('%'),
                var other => text.Append('%').Append(other),
            };
        }

        return text.ToString();
    }

    /// <summary>Archives the segments that the archiver has left, and then the given one.</summary>
    /// <returns>An error message, or null on success.</returns>
    private async Task<string?> ArchiveThroughAsync(string lastSegment, CancellationToken cancellationToken)
    {
        var template = await ReadParameterAsync("archive_command", cancellationToken);
        if (template.Length == 0)
        {
            return "archive_command is empty, and the agent cannot use an archive_library";
        }

        await File.WriteAllTextAsync(Path.Combine(StatusDirectory, lastSegment + ".ready"), "", cancellationToken);
        var attempts = 0;
        while (await TryArchiveReadySegmentsAsync(template, DemotionCommandTimeout, cancellationToken) is { } failure)
        {
            if (++attempts == MaxAttempts || failure.Result.ExitCode is null)
            {
                return $"archive_command failed for {failure.Name} ({failure.Result.ErrorSummary})";
            }

            await Task.Delay(RetryDelay, context.Clock, cancellationToken);
        }

        PgLog.ShutdownCheckpointArchived(context.Log, lastSegment);
        return null;
    }

    /// <summary>
    /// Returns the value that the stopped server would use, which may come from an included file or from ALTER SYSTEM.
    /// </summary>
    /// <exception cref="IOException">The configuration files are invalid.</exception>
    private async Task<string> ReadParameterAsync(string name, CancellationToken cancellationToken)
    {
        var configuration = context.Configuration;
        var command = new Command(
            configuration.GetToolPath("postgres"),
            ["-C", name, "-D", context.DataDirectory, "--config-file=" + context.Files.GetConfPath(configuration)]
        );
        var result = await context.Runner.RunAsync(command, ReadParameterTimeout, cancellationToken);
        return result.Succeeded
            ? result.Output.TrimEnd('\n')
            : throw new IOException($"{name} could not be read ({result.ErrorSummary})");
    }

    private async Task ArchiveReadySegmentsAsync(string occasion, CancellationToken cancellationToken)
    {
        var template = context.Configuration.GetParameters(isPrimary: true).GetValueOrDefault("archive_command", "");
        if (template.Length == 0 || !Directory.Exists(StatusDirectory))
        {
            return;
        }

        if (await TryArchiveReadySegmentsAsync(template, CommandTimeout, cancellationToken) is var (name, result))
        {
            PgLog.StepFailed(context.Log, $"archiving {name} {occasion}", result.ErrorSummary);
        }
    }

    /// <returns>The first file that could not be archived, or null if there was no failure.</returns>
    private async Task<(string Name, ProcessResult Result)?> TryArchiveReadySegmentsAsync(
        string template,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        foreach (var ready in Directory.EnumerateFiles(StatusDirectory, "*.ready").Order(StringComparer.Ordinal))
        {
            if (context.Readings.Latest.InRecovery == false)
            {
                return null; // The server has been promoted, so its own archiver continues.
            }

            var name = Path.GetFileNameWithoutExtension(ready);
            var result = await RunShellAsync(template, name, timeout, cancellationToken);
            if (!result.Succeeded)
            {
                return (name, result);
            }

            File.Move(ready, Path.Combine(StatusDirectory, name + ".done"), overwrite: true);
        }

        return null;
    }

    /// <summary>Runs a command for a WAL file in the data directory, to which <c>%p</c> is relative.</summary>
    private Task<ProcessResult> RunShellAsync(
        string template,
        string file,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        context.Runner.RunAsync(
            new Command("/bin/sh", ["-c", ExpandPlaceholders(template, file, "pg_wal/" + file)])
            {
                WorkingDirectory = context.DataDirectory,
                UseCLocale = false,
            },
            timeout,
            cancellationToken
        );

    [GeneratedRegex("could not open file \".*?/pg_wal/(?<file>[0-9A-F]{24})\"")]
    private static partial Regex MissingSegmentPattern();
}
