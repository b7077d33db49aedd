using HaAgent.Model.Findings;
using HaAgent.Platform.Linux;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Server.Monitoring;
using Npgsql;

namespace HaAgent.Features.Health.Server;

/// <summary>Runs the <see cref="SqlCheck"/>s. Finds nothing new while the server does not respond.</summary>
/// <remarks>A failure of the connection is thrown. Calls of the same method must not overlap.</remarks>
public sealed class ServerChecker
{
    private const int MaxFindingsPerCheck = 5;

    /// <summary>A timer can fire a few milliseconds early.</summary>
    private static readonly TimeSpan TimerAllowance = TimeSpan.FromMilliseconds(50);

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
        RoleChecks.Logins,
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
    ];

    private readonly ServerClient _context;
    private readonly CommitProgress _commits = new();
    private readonly UnarchivedCommits _unarchived;

    internal ServerChecker(ServerClient context)
    {
        _context = context;
        _unarchived = new(Path.Join(context.DataDirectory, "pg_wal"));
    }

    /// <summary>Measures whether a primary's clients make progress. If they do, this takes one query.</summary>
    public async Task<IEnumerable<Finding>> CheckSessionsAsync(CheckedMember member)
    {
        var findings = await ObserveSessionsAsync(member);
        if (!_commits.IsUndecided)
        {
            return findings;
        }

        // Writes wait, but one has just committed. A second observation shows whether they have stopped.
        await Task.Delay(CommitProgress.MinStandstill + TimerAllowance, _context.Clock);
        return await ObserveSessionsAsync(member);
    }

    /// <summary>Checks what changes slowly, such as the limits, the slots and the archive.</summary>
    public Task<IEnumerable<Finding>> CheckActivityAsync(CheckedMember member)
    {
        var inRecovery = _context.Readings.Latest.InRecovery;
        var age = member.IsLeader && inRecovery is not null ? _unarchived.GetAge(_context.Clock.GetUtcNow()) : null;
        var checks = inRecovery == false ? OnPrimary : OnStandby;
        return RunAsync([ArchiverChecks.Archiver, .. checks], member with { UnarchivedFor = age });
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

    private Task<IEnumerable<Finding>> ObserveSessionsAsync(CheckedMember member) =>
        _context.Sessions.InspectAsync(async session =>
        {
            var summary = (await session.QueryAsync(SessionChecks.Summary))[0];
            var findings = summary[1] is true ? await RunChecksAsync(session, OfSessions, member) : [];
            var areWritesBlocked =
                findings.Exists(finding => finding.Kind == FindingCatalog.LockQueue)
                && (await session.QueryAsync(SessionChecks.AreWritesBlocked))[0][0] is true;
            var standstill = _commits.Observe((long?)summary[0], areWritesBlocked, member.FailedWrites, _context.Now);
            return findings.Append(standstill).OfType<Finding>().Select(finding => finding.ForRole(member.IsLeader));
        });

    private async Task<IEnumerable<Finding>> RunAsync(SqlCheck[] checks, CheckedMember member)
    {
        if (_context.Readings.Latest.InRecovery is not { } inRecovery)
        {
            return _context.Readings.Latest.IsRunning ? member.Earlier : [];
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
            // One query that fails must not hide the findings of the others.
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
