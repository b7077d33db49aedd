using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.RegularExpressions;
using HaAgent.Model.Formats;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Wal.Files;
using Npgsql;

namespace HaAgent.Features.Runbooks.Backup;

/// <summary>Reads the facts for a <see cref="RepositoryJudgment"/>. What it cannot read is not checked.</summary>
/// <remarks>It lists only the directories that the judged backups need, each of them once. Not thread-safe.</remarks>
/// <param name="backups">All backups of the cluster, the oldest first.</param>
internal sealed partial class RepositoryReader(
    ServerClient context,
    BackupTool tool,
    BackupInfo[] backups,
    ExpectedWal expected
)
{
    private const string Manifest = "backup.manifest";

    /// <summary>pgBackRest groups the segments in directories by this many digits of their names.</summary>
    private const int WalDirectoryNameLength = 16;

    // PostgreSQL permits segment sizes that are powers of two from 1 MB to 1 GB.
    private const int MinSegmentSizeExponent = 20;
    private const int MaxSegmentSizeExponent = 30;

    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(5);

    /// <summary>How long a segment that another server archives may arrive after a later one.</summary>
    private static readonly TimeSpan MaxArchiveDelay = TimeSpan.FromMinutes(1);

    private readonly Dictionary<RepositoryPath, Task<string>> _outputs = [];

    /// <summary>The first failure to read the repository; null if there has been none.</summary>
    public StepOutcome? Failure { get; private set; }

    /// <summary>Returns what the local server expects. Call it before the archive is listed.</summary>
    /// <param name="known">The timeline to follow if the server reports no later one.</param>
    public static async Task<ExpectedWal> AskServerAsync(
        ServerClient context,
        Timeline known,
        CancellationToken cancellationToken
    )
    {
        var reported = (context.Readings.Latest.Sql as SqlReading.Answered)?.Timeline ?? default;
        var wal = await AskPrimaryAsync(context, cancellationToken) ?? new(Timeline.Max(known, reported), []);
        if (TimelineHistory.ReadFile(context.DataDirectory, wal.Timeline) is { } history)
        {
            // The promotion has written the file.
            var (lines, writtenAt) = history;
            wal = wal with { History = lines, PromotedAt = writtenAt };
        }

        return wal with
        {
            RecentSince = context.Clock.GetUtcNow() - MaxArchiveDelay,
        };
    }

    /// <summary>Judges the backups, the newest first, for as long as the caller asks for more.</summary>
    public async IAsyncEnumerable<BackupVerdict> JudgeAsync(
        IEnumerable<BackupInfo> selected,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        foreach (var backup in selected.Reverse())
        {
            var archive = await TryAsync(ReadArchiveAsync(backup, cancellationToken));
            var chain = await TryAsync(ReadChainAsync(backup, cancellationToken));
            yield return new RepositoryJudgment(expected, archive).Judge(backup, chain);
        }
    }

    /// <summary>Returns the segments for which no repository has a file, not even a damaged one.</summary>
    /// <exception cref="StepFailedException">A repository cannot be listed.</exception>
    public async Task<List<string>> FindMissingAsync(
        RepositoryPath[] archives,
        List<string> segments,
        CancellationToken cancellationToken
    )
    {
        var archived = new HashSet<string>();
        foreach (var directory in segments.Select(name => name[..WalDirectoryNameLength]).Distinct())
        {
            foreach (var archive in archives)
            {
                if ((await ListAsync(archive, [], cancellationToken)).Exists(entry => entry.Name == directory))
                {
                    var files = await ListAsync(archive.Join(directory), [], cancellationToken);
                    archived.UnionWith(
                        from file in files
                        where ArchivedFile().IsMatch(file.Name)
                        select file.Name.Split('-')[0]
                    );
                }
            }
        }

        return segments.FindAll(name => !archived.Contains(name));
    }

    /// <summary>Does not use <c>pg_stat_archiver</c>, which a crash resets, and which names only one file.</summary>
    private static async Task<ExpectedWal?> AskPrimaryAsync(ServerClient context, CancellationToken cancellationToken)
    {
        const string Position =
            "SELECT pg_walfile_name(pg_current_wal_flush_lsn()), pg_current_wal_flush_lsn()::text WHERE NOT pg_is_in_recovery()";
        const string Queue = "SELECT left(name, -6) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'";
        try
        {
            await using var session = await context.ConnectAsync(QueryTimeout, cancellationToken);
            if (await session.QueryAsync(Position) is not [var row] || !Lsn.TryParse($"{row[1]}", out var flushed))
            {
                return null;
            }

            return new(WalSegment.ParseTimeline($"{row[0]}"), [])
            {
                Flushed = flushed,
                Queued = [.. (await session.QueryAsync(Queue)).Select(file => $"{file[0]}")],
            };
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            return null;
        }
    }

    /// <summary>Turns a failure into null, so that the check is reported as not run instead of as failed.</summary>
    private async Task<T?> TryAsync<T>(Task<T?> reading)
        where T : class
    {
        try
        {
            return await reading;
        }
        catch (StepFailedException e)
        {
            Failure ??= e.Outcome;
            tool.Warnings.Add(e.Outcome.Detail ?? e.Message);
            return null;
        }
    }

    /// <summary>Lists the files of a backup and of those that it refers to. Returns null for another tool.</summary>
    private async Task<List<BackupFiles>?> ReadChainAsync(BackupInfo backup, CancellationToken cancellationToken)
    {
        if (backup.Stored is not { } stored)
        {
            return null;
        }

        var chain = new List<BackupFiles>();
        foreach (var label in stored.References.Append(backup.Label))
        {
            var member = Array.Find(backups, other => other.Label == label && other.Stored?.Parent == stored.Parent);
            var files = await ListAsync(stored.Parent.Join(label), ["--recurse"], cancellationToken);
            var data = files.Where(file => !file.Name.StartsWith(Manifest, StringComparison.Ordinal));
            var hasManifest = files.Exists(file => file is { Name: Manifest, Bytes: > 0 });
            chain.Add(new(label, hasManifest, data.Sum(file => file.Bytes), member?.Stored));
        }

        return chain;
    }

    private async Task<ArchiveListing?> ReadArchiveAsync(BackupInfo backup, CancellationToken cancellationToken)
    {
        var first = backup.Stored?.FirstSegment;
        var archives = backup.Stored?.Archives;
        if (first is null || archives is null)
        {
            return null;
        }

        if (await FindSegmentBytesAsync(cancellationToken) is not { } segmentBytes)
        {
            return null;
        }

        var historyFile = TimelineHistory.GetFileName(expected.Timeline);
        var files = new Dictionary<string, DateTimeOffset>();
        string? history = null;

        // archive-get takes each file from the first repository that has it.
        foreach (var archive in archives)
        {
            var entries = await ListAsync(archive, [], cancellationToken);
            foreach (var directory in entries.FindAll(IsNeededDirectory))
            {
                entries.AddRange(await ListAsync(archive.Join(directory.Name), [], cancellationToken));
            }

            // archive-get fails for a segment that is stored with two different checksums.
            var unambiguous = entries
                .Where(entry => entry.Bytes > 0 && ArchivedFile().IsMatch(entry.Name))
                .GroupBy(entry => entry.Name.Split('-')[0])
                .Where(copies => copies.DistinctBy(copy => Path.GetFileNameWithoutExtension(copy.Name)).Count() == 1);
            foreach (var copies in unambiguous)
            {
                files.TryAdd(copies.Key, copies.First().WrittenAt);
            }

            if (backup.Timeline < expected.Timeline.Value && files.ContainsKey(historyFile))
            {
                history ??= await RunOnceAsync(["repo-get"], archive.Join(historyFile), cancellationToken);
            }
        }

        return new(files, segmentBytes, TimelineHistory.Parse(history ?? ""));

        bool IsNeededDirectory(Entry entry) =>
            entry.Name.Length == WalDirectoryNameLength
            && entry.Name.All(char.IsAsciiHexDigitUpper)
            && string.CompareOrdinal(entry.Name, first[..WalDirectoryNameLength]) >= 0;
    }

    /// <summary>A member may have no data, but an LSN and its segment's name nearly always show the size.</summary>
    private async Task<ulong?> FindSegmentBytesAsync(CancellationToken cancellationToken)
    {
        var sizes = Enumerable
            .Range(MinSegmentSizeExponent, MaxSegmentSizeExponent - MinSegmentSizeExponent + 1)
            .Select(exponent => 1ul << exponent)
            .Where(size => backups.All(backup => Fits(backup.Stored, size)));
        if (sizes.ToList() is [var only])
        {
            return only;
        }

        var control = await context.ControlData.ReadAsync(cancellationToken);
        return (ulong?)ValueParsers.ParseInteger(control.GetValueOrDefault("Bytes per WAL segment"));

        static bool Fits(StoredBackup? backup, ulong size)
        {
            // A backup without both values rules out no size.
            if (backup?.FirstSegment is not { } name || !backup.StartLsn.IsKnown)
            {
                return true;
            }

            return name == WalSegment.GetName(WalSegment.ParseTimeline(name), backup.StartLsn.Value, size);
        }
    }

    private async Task<List<Entry>> ListAsync(
        RepositoryPath path,
        string[] options,
        CancellationToken cancellationToken
    )
    {
        var json = JsonInput.Parse(
            await RunOnceAsync(["--output=json", .. options, "repo-ls"], path, cancellationToken)
        );
        StepFailedException.Require(json.ValueKind == JsonValueKind.Object, $"{path.Path} cannot be listed");
        return
        [
            .. from file in json.GetFields()
            let time = DateTimeOffset.FromUnixTimeSeconds(file.Value.GetInteger("time") ?? 0)
            select new Entry(file.Name, file.Value.GetInteger("size") ?? 0, time),
        ];
    }

    private Task<string> RunOnceAsync(string[] command, RepositoryPath path, CancellationToken cancellationToken)
    {
        if (!_outputs.TryGetValue(path, out var output))
        {
            _outputs[path] = output = tool.ReadAsync([.. path.GetOptions(), .. command, path.Path], cancellationToken);
        }

        return output;
    }

    /// <summary>Excludes partial segments, backup history files, and files that are still being written.</summary>
    [GeneratedRegex(@"\A([0-9A-F]{24}-[0-9a-f]+(\.\w+)?|[0-9A-F]{8}\.history)\z", RegexOptions.ExplicitCapture)]
    private static partial Regex ArchivedFile();

    private sealed record Entry(string Name, long Bytes, DateTimeOffset WrittenAt);
}
