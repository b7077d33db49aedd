using System.Text;
using System.Text.RegularExpressions;
using HaAgent.Core.Server;
using HaAgent.Postgres.Processes;
using HaAgent.Postgres.Runtime;

namespace HaAgent.Postgres.Rewind;

/// <summary>Runs <c>archive_command</c> and <c>restore_command</c> for a former primary.</summary>
/// <remarks>As in PostgreSQL, the commands are run by a shell after their placeholders have been replaced.</remarks>
internal sealed partial class WalArchiveCommands(ServerContext context)
{
    /// <summary>The value for <c>%r</c>, chosen so that a command that cleans up the archive removes nothing.</summary>
    private const string OldestSegmentName = "000000010000000000000001";
    private static readonly TimeSpan CommandTimeout = TimeSpan.FromMinutes(10);

    private volatile Task _backgroundArchiving = Task.CompletedTask;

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

    /// <summary>
    /// Restores a file into <c>pg_wal</c>. Returns false if that fails or no <c>restore_command</c> is configured.
    /// </summary>
    public async Task<bool> RestoreAsync(string file, CancellationToken cancellationToken)
    {
        if (!context.Configuration.RecoveryConf.TryGetValue("restore_command", out var template))
        {
            return false;
        }

        var result = await RunShellAsync(ExpandPlaceholders(template, file, "pg_wal/" + file), cancellationToken);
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

    private async Task ArchiveReadySegmentsAsync(string occasion, CancellationToken cancellationToken)
    {
        var archiveStatus = Path.Combine(context.DataDirectory, "pg_wal", "archive_status");
        var template = context.Configuration.GetParameters(isPrimary: true).GetValueOrDefault("archive_command", "");
        if (template.Length == 0 || !Directory.Exists(archiveStatus))
        {
            return;
        }

        foreach (var ready in Directory.EnumerateFiles(archiveStatus, "*.ready").Order(StringComparer.Ordinal))
        {
            if (context.Readings.Latest.InRecovery == false)
            {
                return; // The server has been promoted, so its own archiver continues.
            }

            var name = Path.GetFileNameWithoutExtension(ready);
            var result = await RunShellAsync(ExpandPlaceholders(template, name, "pg_wal/" + name), cancellationToken);
            if (!result.Succeeded)
            {
                PgLog.StepFailed(context.Log, $"archiving {name} {occasion}", result.ErrorSummary);
                return;
            }

            File.Move(ready, Path.Combine(archiveStatus, name + ".done"), overwrite: true);
        }
    }

    /// <summary>Runs a command in the data directory, to which <c>%p</c> is relative.</summary>
    private Task<ProcessResult> RunShellAsync(string command, CancellationToken cancellationToken) =>
        context.Runner.RunAsync(
            new Command("/bin/sh", ["-c", command]) { WorkingDirectory = context.DataDirectory, UseCLocale = false },
            CommandTimeout,
            cancellationToken
        );

    [GeneratedRegex("could not open file \".*?/pg_wal/(?<file>[0-9A-F]{24})\"")]
    private static partial Regex MissingSegmentPattern();
}
