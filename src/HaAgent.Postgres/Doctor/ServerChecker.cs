using HaAgent.Model.Findings;
using HaAgent.Postgres.Runtime;
using HaAgent.Postgres.Sql;
using Npgsql;

namespace HaAgent.Postgres.Doctor;

/// <summary>Runs the <see cref="SqlCheck"/>s. Finds nothing while the server does not respond to its agent.</summary>
/// <remarks>A failure of the connection is thrown.</remarks>
public sealed class ServerChecker
{
    private const int MaxFindingsPerCheck = 5;

    private static readonly SqlCheck[] OnEveryServer =
    [
        SessionChecks.Connections,
        SettingChecks.ReadOnlyServer,
        StorageChecks.Archiver,
        StorageChecks.Slots,
    ];

    private static readonly SqlCheck[] OnStandby =
    [
        .. OnEveryServer,
        SessionChecks.BlockedReplay,
        SessionChecks.DelayedReplay,
    ];

    private static readonly SqlCheck[] OnPrimary =
    [
        .. OnEveryServer,
        SettingChecks.ReadOnlyDefaults,
        SessionChecks.ConnectionLimits,
        SessionChecks.ExpiredPasswords,
        SessionChecks.LockQueue,
        SessionChecks.WaitingCommits,
        SessionChecks.IdleTransaction,
        SessionChecks.PreparedTransactions,
        SessionChecks.XminHorizon,
        StorageChecks.ReplicationLimits,
        StorageChecks.Wraparound,
    ];

    private static readonly SqlCheck[] OfFiles =
    [
        StorageChecks.Checksums,
        SettingChecks.UnreadLog,
        SettingChecks.RiskyValues,
        SettingChecks.Overrides,
        SettingChecks.PendingRestart,
        SettingChecks.Libraries,
        SettingChecks.FileErrors,
    ];

    private readonly ServerContext _context;

    internal ServerChecker(ServerContext context) => _context = context;

    /// <summary>Runs the cheap checks: those of the sessions, the slots and the archiver.</summary>
    public Task<IEnumerable<Finding>> CheckActivityAsync(CheckedMember member) =>
        RunAsync(_context.Readings.Latest.InRecovery == false ? OnPrimary : OnStandby, member);

    /// <summary>Runs the checks for which the server reads its configuration and statistics files.</summary>
    public Task<IEnumerable<Finding>> CheckFilesAsync(CheckedMember member) => RunAsync(OfFiles, member);

    private async Task<IEnumerable<Finding>> RunAsync(SqlCheck[] checks, CheckedMember member)
    {
        if (_context.Readings.Latest.InRecovery is not { } inRecovery)
        {
            return [];
        }

        // A new leader is judged as a replica until its promotion.
        member = member with { IsLeader = member.IsLeader && inRecovery == member.IsInStandbyCluster };
        var findings = await _context.Sessions.InspectAsync(async session =>
        {
            var found = new List<Finding>();
            foreach (var check in checks)
            {
                found.AddRange(await RunCheckAsync(session, check, member));
            }

            return found;
        });
        return findings.Select(found => found.Question == Question.Writes ? found.ForRole(member.IsLeader) : found);
    }

    private static async Task<Finding[]> RunCheckAsync(SqlSession session, SqlCheck check, CheckedMember member)
    {
        try
        {
            var rows = await session.QueryAsync(check.Sql);
            return [.. rows.Select(row => check.Judge(row, member)).OfType<Finding>().Take(MaxFindingsPerCheck)];
        }
        catch (PostgresException e) when (e.InvariantSeverity == "ERROR")
        {
            await session.ReopenIfBrokenAsync();
            var gap = FindingCatalog.NotChecked.Unknown(
                $"the query for {check.Kind.Id} has failed",
                $"SQLSTATE {e.SqlState}",
                "Run the checks again.",
                member.Commands.Doctor()
            );
            return [gap with { Question = check.Kind.Question, Detail = e.MessageText }];
        }
    }
}
