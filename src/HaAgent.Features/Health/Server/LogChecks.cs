using HaAgent.Model.Findings;
using HaAgent.Model.Server;
using HaAgent.Platform.Processes;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;

namespace HaAgent.Features.Health.Server;

/// <summary>Finds causes in the server's log. Calls may block on a disk, and must not overlap.</summary>
public sealed class LogChecks
{
    private const string Preload = "shared_preload_libraries";

    private readonly ServerClient _context;
    private readonly LogClassifier _classifier = new();

    /// <summary>The postmaster's output, and then the logging collector's file if there is one.</summary>
    private List<LogTail> _files = [];

    internal LogChecks(ServerClient context) => _context = context;

    /// <inheritdoc cref="LogClassifier.ArchiveError"/>
    public string? ArchiveError => _classifier.ArchiveError;

    /// <inheritdoc cref="LogClassifier.FailedWrites"/>
    public FailedWrites? FailedWrites => _classifier.FailedWrites;

    /// <param name="shouldStream">Whether the server is meant to stream from an upstream server.</param>
    /// <param name="startError">The output of the last start if it has failed; otherwise null.</param>
    public IEnumerable<Finding> Run(CheckedMember member, bool shouldStream, string? startError)
    {
        var reading = _context.Readings.Latest;
        var sql = reading.Sql as SqlReading.Answered;

        // The last errors of a server that was shut down are those of its sessions and of its WAL receiver.
        var isShutDown = reading.Directory switch
        {
            DataDirectory.Initialized data => data.State is ControlState.ShutDown or ControlState.ShutDownInRecovery,
            DataDirectory.Unreadable => false,
            _ => true,
        };

        // The first run reads messages of unknown age, which only the present state can confirm.
        (LogCondition Condition, bool Holds)[] conditions =
        [
            (LogCondition.ServerDown, sql is null && startError is null && !isShutDown),
            (LogCondition.NotStreaming, shouldStream && sql is not { IsStreaming: true }),
            (LogCondition.Once, _files.Count > 0),
            (LogCondition.Repeated, _files.Count > 0),
        ];
        _classifier.Add(
            ReadNewLines().Where(line => !IsLoginOfMember(line)),
            [.. conditions.Where(entry => entry.Holds).Select(entry => entry.Condition)],
            _context.Now
        );
        return _classifier
            .GetFindings(_context.Now)
            .Append(CheckLibraries(member, startError))
            .Append(CheckPausedBootstrap())
            .OfType<Finding>();
    }

    private List<string> ReadNewLines()
    {
        // A stopped server names no file of the logging collector, but its last messages are in the previous one.
        string?[] paths =
        [
            _context.Options.PostmasterLog,
            _context.FindCollectorLog(anyFormat: true) ?? _files.LastOrDefault()?.Path,
        ];
        _files =
        [
            .. paths
                .OfType<string>()
                .Distinct()
                .Select(path => _files.Find(file => file.Path == path) ?? new LogTail(path, 0)),
        ];
        return [.. _files.SelectMany(file => file.ReadNext().Split('\n'))];
    }

    /// <summary>The member whose login fails reports that itself.</summary>
    private bool IsLoginOfMember(string line) =>
        !line.Contains("primary server", StringComparison.Ordinal)
        && new[] { _context.Options.Replication, _context.Options.Rewind }.Any(user =>
            line.Contains($"\"{user.Username}\"", StringComparison.Ordinal)
        );

    private Finding? CheckLibraries(CheckedMember member, string? startError)
    {
        if (startError is null || _context.ReadConfFiles().FindEffective(Preload) is not { } setting)
        {
            return null;
        }

        var libraries = SocketDirectories.Split(setting.Value); // Both parameters have the same syntax.
        var missing = libraries.Find(name =>
            startError.Contains($"could not access file \"{name}\"", StringComparison.Ordinal)
        );
        if (missing is null)
        {
            return null;
        }

        libraries.Remove(missing);
        var rest = libraries.Count > 0 ? string.Join(',', libraries) : null;
        return SettingChecks
            .ReportLibrary(missing, member with { IsDown = true }, Preload, setting.File, rest)
            .ForRole(member.IsLeader);
    }

    private Finding? CheckPausedBootstrap() =>
        _context.PausedBootstrap is { } paused && PostmasterPidFile.TryRead(_context.DataDirectory)?.Pid == paused.Pid
            ? FindingCatalog.BootstrapPaused.Critical(
                "the custom bootstrap has paused at its recovery target",
                "the server accepts read-only connections with the passwords of the backup",
                "Check the data. Then call pg_wal_replay_resume(), or promote it as the agent's user.",
                AdviceCommands.Promote(_context.Configuration.GetToolPath("pg_ctl"), _context.DataDirectory)
            )
            : null;
}
