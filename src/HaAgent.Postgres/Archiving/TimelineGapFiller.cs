using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Runtime;
using HaAgent.Postgres.Wal;

namespace HaAgent.Postgres.Archiving;

/// <summary>
/// On a primary, adds the history files that the archive lacks to the <see cref="ArchiveBacklog"/>. A recovery stops
/// its search for the latest timeline at the first ID that has none.
/// </summary>
/// <param name="findRestoreCommand">Returns a command that reads the archive, or null if there is none.</param>
/// <remarks>See docs/adr/0015-timeline-numbers-are-used-once.md.</remarks>
internal sealed class TimelineGapFiller(ServerContext context, ArchiveBacklog backlog, Func<string?> findRestoreCommand)
{
    /// <summary>The previous primaries may have failed before they filled their own gaps.</summary>
    private const int CheckedPromotions = 3;

    private static readonly TimeSpan FetchTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MinBackoff = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMinutes(5);

    private readonly WalArchiveCommands _commands = new(context);
    private (string? SystemIdentifier, Timeline Timeline) _filledTo;
    private (Timeline Timeline, TimeSpan Backoff, Instant RetryAt) _failure;

    /// <summary>Whether the server is a primary whose timeline has not been checked yet.</summary>
    public bool IsDue => PrimaryTimeline is { Value: > 2 } timeline && (SystemIdentifier, timeline) != _filledTo;

    /// <summary>A major upgrade changes the identifier, and begins with timeline 1 again.</summary>
    private string? SystemIdentifier =>
        (context.Readings.Latest.Directory as DataDirectory.Initialized)?.SystemIdentifier;

    private Timeline PrimaryTimeline =>
        context.Readings.Latest.Sql is SqlReading.Answered { InRecovery: false } sql ? sql.Timeline : Timeline.Unknown;

    /// <summary>Checks the archive if that is due. <see cref="IsDue"/> stays true until a check succeeds.</summary>
    /// <returns>Whether the check has succeeded in this call.</returns>
    public async Task<bool> FillAsync(CancellationToken cancellationToken)
    {
        var timeline = PrimaryTimeline;
        var hasFailed = _failure.Timeline == timeline;

        // The primary's own file comes first, so that a placeholder is never the latest timeline in the archive.
        var awaitsArchiver = backlog.Kept.IsReady(TimelineHistory.GetFileName(timeline));
        if (!IsDue || awaitsArchiver || (hasFailed && context.Now < _failure.RetryAt))
        {
            return false;
        }

        if (await StepRunner.TryAsync(() => AddMissingFilesAsync(timeline, cancellationToken)) is not { } problem)
        {
            _filledTo = (SystemIdentifier, timeline);
            return true;
        }

        if (!hasFailed)
        {
            ArchivingLog.TimelineMayBeUnreachable(context.Log, timeline, problem);
        }

        var backoff = hasFailed ? _failure.Backoff * 2 : MinBackoff;
        backoff = backoff < MaxBackoff ? backoff : MaxBackoff;
        _failure = (timeline, backoff, context.Now + backoff);
        return false;
    }

    /// <summary>Returns whether a file that <c>archive_command</c> has refused is a needless placeholder.</summary>
    /// <remarks>If the archive cannot be read, the refusal is the only sign that it has a file of that name.</remarks>
    public async Task<bool> IsSuperfluousAsync(string name, CancellationToken cancellationToken) =>
        TimelinePlaceholders.IsPlaceholder(backlog.Kept.GetPath(name))
        && (
            findRestoreCommand() is not { } command
            || await IsArchivedAsync(command, WalSegment.ParseTimeline(name), cancellationToken)
        );

    /// <returns>An error message, or null on success.</returns>
    private async Task<string?> AddMissingFilesAsync(Timeline timeline, CancellationToken cancellationToken)
    {
        var history = TimelineHistory.ReadFile(context.DataDirectory, timeline)?.Lines ?? [];
        var command = findRestoreCommand();
        var files = ListEarlierFiles(timeline, history, includesAncestors: command is not null).ToList();
        if (files.Count == 0 || !await IsArchivingAsync(cancellationToken))
        {
            return null;
        }

        // If the archive has the file, the server's archiver would repeat it forever, and archive nothing else.
        if (command is null && await _commands.ReadArchiveCommandAsync(cancellationToken) is "")
        {
            return "with archive_library, the agent needs a restore_command to find the missing history files";
        }

        foreach (var (earlier, content) in files)
        {
            if (command is null || await IsMissingAsync(command, earlier, timeline, cancellationToken))
            {
                backlog.Add(TimelineHistory.GetFileName(earlier), content);
            }
        }

        return null;
    }

    private async Task<bool> IsArchivingAsync(CancellationToken cancellationToken) =>
        !context.Configuration.IsArchivingSuspended
        && await _commands.ReadParameterAsync("archive_mode", cancellationToken) != "off";

    /// <summary>Returns the history files that the last promotions have created or skipped.</summary>
    private IEnumerable<(Timeline Timeline, string Content)> ListEarlierFiles(
        Timeline timeline,
        IReadOnlyList<HistoryLine> history,
        bool includesAncestors
    )
    {
        var oldest = history.TakeLast(CheckedPromotions).FirstOrDefault()?.ParentTimeline ?? timeline;
        for (var id = oldest.Value + 1; id < timeline.Value; id++)
        {
            var earlier = new Timeline(id);
            var path = Path.Combine(backlog.Kept.WalDirectory, TimelineHistory.GetFileName(earlier));
            var local = File.Exists(path) && !TimelinePlaceholders.IsPlaceholder(path) ? File.ReadAllText(path) : null;
            if (history.All(line => line.ParentTimeline != earlier))
            {
                var lines = local is null ? history : TimelineHistory.Parse(local);
                yield return (earlier, TimelinePlaceholders.FormatForArchive(earlier, lines));
            }
            else if (includesAncestors && local is not null)
            {
                yield return (earlier, local);
            }
        }
    }

    /// <summary>
    /// Many commands exit in the same way for a missing file and for an unreachable archive. So a file counts as
    /// missing only if it fails both before and after another file has been read.
    /// </summary>
    /// <exception cref="IOException">The archive cannot be read.</exception>
    private async Task<bool> IsMissingAsync(
        string command,
        Timeline timeline,
        Timeline archived,
        CancellationToken cancellationToken
    )
    {
        if (await IsArchivedAsync(command, timeline, cancellationToken))
        {
            return false;
        }

        if (!await IsArchivedAsync(command, archived, cancellationToken))
        {
            throw new IOException($"{TimelineHistory.GetFileName(archived)} cannot be read from the archive");
        }

        return !await IsArchivedAsync(command, timeline, cancellationToken);
    }

    private async Task<bool> IsArchivedAsync(string command, Timeline timeline, CancellationToken cancellationToken)
    {
        var (result, content) = await _commands.ReadHistoryAsync(command, timeline, FetchTimeout, cancellationToken);

        // As for PostgreSQL, only an ordinary exit code can mean that the file does not exist.
        return result.ExitCode is null or > 125
            ? throw new IOException($"the archive cannot be read ({result.ErrorSummary})")
            : content is not null;
    }
}
