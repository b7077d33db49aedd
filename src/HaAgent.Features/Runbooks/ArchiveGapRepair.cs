using HaAgent.Features.Runbooks.Backup;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Operations.Execution;
using HaAgent.Postgres;
using HaAgent.Postgres.Wal.Archiving;

namespace HaAgent.Features.Runbooks;

/// <summary>
/// On a new primary, archives the segments of its predecessors that pgBackRest's repository lacks. If a gap remains,
/// starts a backup.
/// </summary>
/// <remarks>It runs once for each timeline and process of the agent. No promotion waits for it.</remarks>
internal sealed class ArchiveGapRepair(
    LocalMember member,
    LocalPostgresServer postgres,
    OperationService operations,
    OperationReporter reporter
) : BackgroundService
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);

    /// <summary>
    /// A former primary that is alive archives its segments itself, and two hosts must not write the same file at
    /// once. So the repair begins only when the gap has not changed for this long.
    /// </summary>
    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMinutes(1);

    /// <summary>The segments that have been added to the backlog or are not intact. Each is tried once.</summary>
    private readonly HashSet<string> _handled = [];

    private InheritedSegments Segments => postgres.InheritedSegments;

    /// <summary>Null unless this member leads, and its server is a promoted primary that may archive.</summary>
    private Term? CurrentTerm
    {
        get
        {
            var timeline = Segments.PrimaryTimeline;
            var mayArchive = member.Statuses.Latest is { Settings.IsArchivingSuspended: false } && member.IsLeader;
            return mayArchive && timeline.Value > 1 && postgres.Latest.Directory is DataDirectory.Initialized directory
                ? new(directory.SystemIdentifier, timeline)
                : null;
        }
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        Term? finished = null;
        while (!stoppingToken.IsCancellationRequested)
        {
            var delay = PollInterval;
            try
            {
                if (CurrentTerm is { } term && term != finished && await RepairAsync(term, stoppingToken))
                {
                    finished = term;
                    Segments.Release();
                }
            }
            catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                reporter.LogInternalError(e); // An exception would stop the host, and with it PostgreSQL.
                delay = MaxBackoff;
            }

            await Task.Delay(delay, member.Clock, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <returns>False if the term has ended, or the server has not responded, before the repair was finished.</returns>
    private async Task<bool> RepairAsync(Term term, CancellationToken cancellationToken)
    {
        _handled.Clear();
        Survey? previous = null;
        var delay = SettleTime;
        while (CurrentTerm == term)
        {
            var survey = await TrySurveyAsync(cancellationToken);
            if (survey is { Missing: [], Gap: null })
            {
                return true;
            }

            var isSettled = survey is not null && survey.IsSameAs(previous);
            if (isSettled && survey!.Missing is not [])
            {
                // Without room for any segment, only a backup can help.
                var handled = await Segments.AddToBacklogAsync(survey.Missing, cancellationToken);
                _handled.UnionWith(handled is [] ? survey.Missing : handled);
            }
            else if (isSettled && await operations.BackUpAfterGapAsync(survey!.Gap!, cancellationToken))
            {
                return true;
            }

            // Back off while the repository cannot be read, or the backup cannot start.
            var isBlocked = survey is null || (isSettled && survey.Missing is []);
            delay = isBlocked ? TimeSpan.FromTicks(Math.Min(delay.Ticks * 3 / 2, MaxBackoff.Ticks)) : SettleTime;
            previous = survey;
            await Task.Delay(delay, member.Clock, cancellationToken);
        }

        return false;
    }

    /// <returns>Null if the result is unknown. <see cref="BackupCheck"/> reports an unreadable repository.</returns>
    private async Task<Survey?> TrySurveyAsync(CancellationToken cancellationToken)
    {
        try
        {
            // The backlog may be about to close the gap.
            return postgres.Latest.UnarchivedWalFiles > 0 ? null : await SurveyAsync(cancellationToken);
        }
        catch (Exception e) when (e is StepFailedException or IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private async Task<Survey?> SurveyAsync(CancellationToken cancellationToken)
    {
        var context = postgres.Storage;
        var tool = operations.Backups;
        var commands = new WalArchiveCommands(context);
        if (!tool.UsesPgBackRest || await commands.ReadParameterAsync("archive_mode", cancellationToken) == "off")
        {
            return Survey.Complete;
        }

        // No restore can use the WAL before the first backup. But an empty mount point also lists no backup.
        var backups = await tool.ListAsync(cancellationToken);
        if (backups is not [{ Stored: { } oldest }, ..])
        {
            return backups is [] && await tool.IsStanzaMissingAsync(cancellationToken) ? null : Survey.Complete;
        }

        // Count recent segments as missing too. The caller waits for a former primary that may still archive them.
        var expected = await RepositoryReader.AskServerAsync(context, Timeline.Unknown, cancellationToken);
        var reader = new RepositoryReader(context, tool, backups, expected with { RecentSince = null });
        var usable = await reader
            .JudgeAsync(backups, cancellationToken)
            .FirstOrDefaultAsync(verdict => verdict.Defect is null, cancellationToken);
        if (!expected.Flushed.IsKnown || reader.Failure is not null || oldest.Archives is not { } archives)
        {
            return null;
        }

        // The backlog is outside pg_wal itself, so only a command that reads %p can archive it.
        var command = await commands.ReadArchiveCommandAsync(cancellationToken);
        var inherited = command.Contains("%p", StringComparison.Ordinal) ? Segments.List(oldest.StartLsn) : [];
        var missing = await reader.FindMissingAsync(archives, [.. inherited.Except(_handled)], cancellationToken);

        // While the new timeline's history file is queued, the judgment cannot look for a gap.
        var isGapUnknown = usable is { Gap: null, WalEnd.IsKnown: false, Archive: not null };
        return missing is [] && isGapUnknown ? null : new(missing, usable?.Gap?.File);
    }

    /// <param name="SystemIdentifier">A major upgrade changes it, and begins with timeline 1 again.</param>
    private sealed record Term(string SystemIdentifier, Timeline Timeline);

    /// <param name="Missing">The segments that this server has, and that the repository lacks.</param>
    /// <param name="Gap">The file at which a recovery from the last usable backup stops; null if there is none.</param>
    private sealed record Survey(List<string> Missing, string? Gap)
    {
        public static readonly Survey Complete = new([], null);

        public bool IsSameAs(Survey? other) =>
            other is not null && Gap == other.Gap && Missing.SequenceEqual(other.Missing);
    }
}
