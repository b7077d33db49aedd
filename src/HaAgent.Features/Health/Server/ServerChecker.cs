using HaAgent.Model.Findings;
using HaAgent.Platform.Linux;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Server.Monitoring;
using Npgsql;

namespace HaAgent.Features.Health.Server;

/// <summary>Runs the <see cref="SqlCheck"/>s. Finds nothing while the server does not respond to its agent.</summary>
/// <remarks>A failure of the connection is thrown. Calls of the same method must not overlap.</remarks>
public sealed class ServerChecker
{
    private const int MaxFindingsPerCheck = 5;

    private static readonly SqlCheck[] OfSessions =
    [
        SessionChecks.Connections,
        SessionChecks.LockQueue,
        SessionChecks.WaitingCommits,
    ];

    private static readonly SqlCheck[] OnEveryServer = [SettingChecks.ReadOnlyServer, StorageChecks.Slots];

    private static readonly SqlCheck[] OnStandby =
    [
        .. OnEveryServer,
        SessionChecks.Connections,
        SessionChecks.BlockedReplay,
        SessionChecks.DelayedReplay,
    ];

    private static readonly SqlCheck[] OnPrimary =
    [
        .. OnEveryServer,
        SettingChecks.ReadOnlyDefaults,
        SettingChecks.LocalSubscriptions,
        SessionChecks.ConnectionLimits,
        RoleChecks.ExpiredPasswords,
        RoleChecks.MissingAttributes,
        SessionChecks.IdleTransaction,
        SessionChecks.PreparedTransactions,
        SessionChecks.XminHorizon,
        StorageChecks.ReplicationLimits,
        StorageChecks.Wraparound,
    ];

    private static readonly SqlCheck[] OfFiles =
    [
        StorageChecks.Checksums,
        SettingChecks.RiskyValues,
        SettingChecks.Overrides,
        SettingChecks.PendingRestart,
        SettingChecks.Libraries,
        SettingChecks.FileErrors,
        ServerAccessChecks.Protection,
        ServerAccessChecks.BypassedRules,
    ];

    private readonly ServerClient _context;
    private readonly CommitProgress _commits = new();
    private readonly ArchiveRemedy _archiveRemedy = new();
    private readonly UnarchivedCommits _unarchived;

    internal ServerChecker(ServerClient context)
    {
        _context = context;
        _unarchived = new(Path.Join(context.DataDirectory, "pg_wal"));
    }

    /// <summary>Measures whether a primary's clients make progress. If they do, this takes one query.</summary>
    /// <param name="countErrors">Reads the log, and returns <see cref="LogChecks.ErrorCount"/>.</param>
    public async Task<IEnumerable<Finding>> CheckSessionsAsync(CheckedMember member, Func<long> countErrors)
    {
        // The count only confirms an error that is already known, so a healthy server needs no extra read of its log.
        var hasErrors = member.Faults.Any() || member.RecurringError is not null;
        var findings = await ObserveSessionsAsync(member, hasErrors ? countErrors() : 0);
        if (!_commits.IsUndecided)
        {
            return findings;
        }

        // A timer can fire a few milliseconds early.
        await Task.Delay(CommitProgress.MinStandstill + TimeSpan.FromMilliseconds(50), _context.Clock);
        return await ObserveSessionsAsync(member, countErrors());
    }

    /// <summary>Checks what changes slowly, such as the limits, the slots and the archive.</summary>
    public Task<IEnumerable<Finding>> CheckActivityAsync(CheckedMember member)
    {
        var inRecovery = _context.Readings.Latest.InRecovery;
        var age = member.IsLeader && inRecovery is not null ? _unarchived.GetAge(_context.Clock.GetUtcNow()) : null;
        var checks = inRecovery == false ? OnPrimary : OnStandby;
        return RunAsync([_archiveRemedy.AddTo(StorageChecks.Archiver), .. checks], member with { UnarchivedFor = age });
    }

    /// <summary>Adds a remedy to each finding from the log whose error is caused by a parameter.</summary>
    public async Task<IEnumerable<Finding>> AddRemediesAsync(IEnumerable<Finding> findings, CheckedMember member) =>
        await Task.WhenAll(findings.Select(finding => AddRemedyAsync(finding, member)));

    private async Task<Finding> AddRemedyAsync(Finding finding, CheckedMember member)
    {
        try
        {
            var traced = SettingChecks.TraceError(finding) is { } check ? await RunAsync([check], member) : [];
            return traced.FirstOrDefault(found => found.IsFault) ?? finding;
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            return finding; // The log proves the fault even if the server cannot be queried.
        }
    }

    /// <summary>Runs the checks for which the server reads its configuration and statistics files.</summary>
    public Task<IEnumerable<Finding>> CheckFilesAsync(CheckedMember member) =>
        RunAsync(
            OfFiles,
            member with
            {
                HasRewindTool = ExecutableLocator.IsExecutable(member.Configuration.GetToolPath("pg_rewind")),
            }
        );

    private Task<IEnumerable<Finding>> ObserveSessionsAsync(CheckedMember member, long errorCount) =>
        _context.Sessions.InspectAsync(async session =>
        {
            var summary = (await session.QueryAsync(SessionChecks.Summary))[0];
            var findings = summary[1] is true ? await RunChecksAsync(session, OfSessions, member) : [];
            var areWritesBlocked =
                findings.Exists(finding => finding.Kind == FindingCatalog.LockQueue)
                && await session.QueryAsync(SessionChecks.AreWritesBlocked) is [[true]];
            var standstill = _commits.Observe(
                (long?)summary[0],
                (areWritesBlocked, member.AreWritesFailing),
                member.Faults.Where(fault => fault.Kind != FindingCatalog.LockQueue).Concat(findings),
                member.RecurringError,
                errorCount,
                _context.Now
            );
            return findings.Append(standstill).OfType<Finding>().Select(finding => finding.ForRole(member.IsLeader));
        });

    private async Task<IEnumerable<Finding>> RunAsync(SqlCheck[] checks, CheckedMember member)
    {
        if (_context.Readings.Latest.InRecovery is not { } inRecovery)
        {
            return [];
        }

        // A new leader is judged as a replica until its promotion.
        member = member with { IsLeader = member.IsLeader && inRecovery == member.IsInStandbyCluster };
        var findings = await _context.Sessions.InspectAsync(session => RunChecksAsync(session, checks, member));
        return findings.Select(found => found.Question == Question.Writes ? found.ForRole(member.IsLeader) : found);
    }

    private static async Task<List<Finding>> RunChecksAsync(SqlSession session, SqlCheck[] checks, CheckedMember member)
    {
        // A name in an advised command must be converted as haagentctl query will convert it back.
        var encoding = session.ReportedParameters.GetValueOrDefault("server_encoding");
        var needsConversion = encoding is not ("UTF8" or PostgresConnections.Unconverted);
        if (needsConversion)
        {
            await session.ExecuteAsync("SET client_encoding = 'UTF8'");
        }

        List<Finding> findings = [];
        foreach (var check in checks)
        {
            findings.AddRange(await RunCheckAsync(session, check, member));
        }

        if (needsConversion)
        {
            await session.ExecuteAsync("RESET client_encoding");
        }

        return findings;
    }

    private static async Task<Finding[]> RunCheckAsync(SqlSession session, SqlCheck check, CheckedMember member)
    {
        try
        {
            var rows = await session.QueryAsync(check.Sql);
            return [.. rows.SelectMany(row => check.Judge(row, member)).OfType<Finding>().Take(MaxFindingsPerCheck)];
        }
        catch (PostgresException e) when (e.InvariantSeverity == "ERROR")
        {
            await session.ReopenIfBrokenAsync();
            var gap = FindingCatalog.NotChecked.Unknown(
                $"the query for {check.Kind.Id} has failed",
                $"SQLSTATE {e.SqlState}",
                "If this lasts, look for errors in the log.",
                command: null
            );
            return [gap with { Question = check.Kind.Question, Detail = e.MessageText }];
        }
    }
}
