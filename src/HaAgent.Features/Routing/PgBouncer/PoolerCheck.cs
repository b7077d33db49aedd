using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Postgres.Connections.Sql;

namespace HaAgent.Features.Routing.PgBouncer;

/// <summary>The result of a <see cref="PoolerCheck"/>.</summary>
/// <param name="Databases">The databases that point to the leader.</param>
/// <param name="Settings">The pooler's settings; null after a failure or without a leader.</param>
internal sealed record PoolerReport(
    IReadOnlyList<Finding> Findings,
    IReadOnlyList<PooledDatabase> Databases,
    IReadOnlyDictionary<string, string>? Settings = null,
    bool HasClients = false
);

/// <summary>Creates the findings about one pooler. Changes nothing.</summary>
internal sealed class PoolerCheck(SqlAddress address, PgBouncerOptions options)
{
    public const string SessionRemedy =
        "it has pool_mode = session; use transaction pooling, or set haagent.pgbouncer.on_pause_timeout to terminate";

    private const double MaxLoginRetrySeconds = 2;
    private const int LongWaitSeconds = 5;
    private const int CriticalWaitSeconds = 30;

    private string Name => $"PgBouncer at {address}";

    /// <param name="leader">The leader's server. If it is null, only the login and the settings are checked.</param>
    public async Task<PoolerReport> RunAsync(
        PgBouncerConsole console,
        SqlAddress? leader,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var all = await console.PollDatabasesAsync(cancellationToken);
            var databases = all.Where(database => options.Selects(database.Name)).ToList();
            var settings = await console.GetSettingsAsync(cancellationToken);
            List<Finding> findings = options.OnlyMonitors(address) ? [] : [.. CheckSettings(settings, databases)];
            if (leader is null)
            {
                return new(findings, []);
            }

            var pools = await console.GetPoolsAsync(cancellationToken);
            findings.Add(
                CheckTarget(databases, leader)
                    ?? CheckPause(
                        databases.Where(database => options.OnlyMonitors(address) || PointsTo(database, leader))
                    )
                    ?? CheckClientLimit(pools, settings)
                    ?? CheckWaits(pools, databases)
                    ?? FindingCatalog.PoolerDown.Ok("PgBouncer responds")
            );
            return new(
                findings,
                [.. all.Where(database => PointsTo(database, leader))],
                settings,
                HasClients: pools.Any(pool =>
                    pool.Clients > 0 && databases.Exists(database => database.Name == pool.Database)
                )
            );
        }
        catch (PgBouncerException e)
        {
            return new([ReportFailure(e)], []);
        }
    }

    public Finding ReportFailure(PgBouncerException error) =>
        error.IsUnreachable
            ? FindingCatalog.PoolerDown.Warning(
                $"{Name} does not respond",
                error.Reason,
                "Start or restart PgBouncer on that host, and check the firewall.",
                AdviceCommands.ShowPoolerStatus()
            )
            : ReportLogin(error.Reason);

    /// <summary>Only a warning, because the pooler may still point to the present leader.</summary>
    public Finding ReportNotRepointed(string problem) =>
        FindingCatalog.PoolerNotRepointed.Warning(
            $"the agent cannot point {Name} to the leader",
            problem,
            "The agent must be able to replace haagent.pgbouncer.databases_file, and pgbouncer.ini must include it.",
            Run("SHOW DATABASES")
        );

    /// <summary>Reports a database in which one connected client would abort a switchover; otherwise null.</summary>
    public Finding? CheckPoolMode(IReadOnlyDictionary<string, string> settings, IEnumerable<PooledDatabase> databases)
    {
        var affected =
            from database in databases
            let mode = database.PoolMode.Length > 0 ? database.PoolMode : settings.GetValueOrDefault("pool_mode")
            where mode == "session" && options.Selects(database.Name) && !options.TerminatesOnTimeout
            select FindingCatalog.PoolerSessionMode.Warning(
                $"{Name} cannot pause the database {database.Name} while it has a client",
                "pool_mode = session",
                "Use transaction pooling, or set haagent.pgbouncer.on_pause_timeout to terminate.",
                Run("SHOW POOLS")
            );
        return affected.FirstOrDefault();
    }

    private IEnumerable<Finding> CheckSettings(
        IReadOnlyDictionary<string, string> settings,
        List<PooledDatabase> databases
    )
    {
        var user = options.User.Username;
        var admins = settings.GetValueOrDefault("admin_users", "").Split(',', StringSplitOptions.TrimEntries);
        if (user != PgBouncerOptions.BuiltInUser && !admins.Contains(user))
        {
            yield return ReportLogin($"the user {user} is not in admin_users");
        }

        var retry = settings.GetValueOrDefault("server_login_retry");
        if (ValueParsers.ParseReal(retry) > MaxLoginRetrySeconds)
        {
            yield return FindingCatalog.PoolerLoginRetry.Warning(
                $"{Name} can keep rejecting clients after a failover",
                $"server_login_retry = {retry}",
                "Set server_login_retry to 1, also in pgbouncer.ini.",
                Run("SET server_login_retry = 1")
            );
        }

        if (databases.Find(database => database.MinPoolSize > 0) is { } filled)
        {
            yield return FindingCatalog.PoolerMinPoolSize.Warning(
                $"{Name} can reject clients after a switchover",
                $"min_pool_size = {filled.MinPoolSize} for the database {filled.Name}",
                "Set min_pool_size to 0 for the databases that follow the leader, and reload PgBouncer.",
                Run("RELOAD")
            );
        }

        if (CheckPoolMode(settings, databases) is { } sessionMode)
        {
            yield return sessionMode;
        }
    }

    private Finding? CheckTarget(List<PooledDatabase> databases, SqlAddress leader)
    {
        // Unless the settings name it, an entry may lead to a replica or to the pooler's own host on purpose.
        var isAnyFollowing = databases.Exists(database => database.Server == leader);
        var stray =
            from database in databases
            where !options.OnlyMonitors(address) && !PointsTo(database, leader)
            let mayBeIntended = isAnyFollowing || (database.Server.IsLoopback && !leader.IsLoopback)
            where !mayBeIntended || options.Databases?.Contains(database.Name) == true
            select FindingCatalog.PoolerNotFollowing.Critical(
                $"{Name} does not point to the leader",
                $"the database {database.Name} points to {database.Server}, and the leader is at {leader}",
                "Check that haagent-pgbouncer.service or the agent runs on the pooler's host.",
                AdviceCommands.ShowPoolerStatus()
            );
        return stray.FirstOrDefault();
    }

    private Finding? CheckPause(IEnumerable<PooledDatabase> databases)
    {
        if (databases.FirstOrDefault(database => database.IsPaused || database.IsDisabled) is not { } closed)
        {
            return null;
        }

        var (state, command) = closed.IsPaused ? ("paused", "RESUME") : ("disabled", "ENABLE");
        return FindingCatalog.PoolerPaused.Critical(
            $"the database {closed.Name} is {state} in {Name}",
            $"No handover is in progress. Run {command} unless an operator is working on the pooler.",
            Run($"{command} \"{closed.Name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"")
        );
    }

    private Finding? CheckWaits(IEnumerable<PoolUsage> pools, List<PooledDatabase> databases)
    {
        var findings =
            from pool in pools
            join database in databases on pool.Database equals database.Name
            where !database.IsPaused && pool.WaitingClients > 0
            where pool is { MaxWaitSeconds: >= LongWaitSeconds } or { Servers: 0, IsConnecting: false }
            orderby pool.MaxWaitSeconds descending
            select ReportWait(pool, database.Server);
        return findings.FirstOrDefault();
    }

    private Finding ReportWait(PoolUsage pool, SqlAddress server)
    {
        var waits = $"clients of {pool.Database}: {pool.WaitingClients}, waiting for up to {pool.MaxWaitSeconds} s";
        var severity = pool.MaxWaitSeconds >= CriticalWaitSeconds ? Severity.Critical : Severity.Warning;
        var (cause, advice) = pool.IsSessionPool
            ? (", because even idle clients keep a connection with pool_mode = session", "Use transaction pooling")
            : ("", "End the sessions that hold them, often \"idle in transaction\" in pg_stat_activity");
        return pool.Servers == 0
            ? FindingCatalog.PoolerNoServer.Critical(
                $"{Name} cannot log in to PostgreSQL at {server}, or is paused as a whole",
                waits,
                "Check the firewall, pg_hba.conf and the password in auth_file. After a PAUSE, run RESUME.",
                AdviceCommands.ShowPoolerStatus()
            )
            : FindingCatalog.PoolerClientsWaiting.Create(
                severity,
                $"a pool of {Name} is exhausted{cause}",
                $"all {pool.Servers} server connections are in use; {waits}",
                $"{advice}, or raise pool_size.",
                Run("SHOW SERVERS")
            );
    }

    private Finding? CheckClientLimit(IEnumerable<PoolUsage> pools, IReadOnlyDictionary<string, string> settings)
    {
        var clients = pools.Sum(pool => pool.Clients);
        var limit = ValueParsers.ParseInteger(settings.GetValueOrDefault("max_client_conn"));
        return clients >= limit
            ? FindingCatalog.PoolerFull.Critical(
                $"{Name} has reached max_client_conn, and rejects new clients",
                $"{clients} of {limit}",
                "Close unused connections, or raise max_client_conn, also in pgbouncer.ini.",
                Run($"SET max_client_conn = {2 * clients}")
            )
            : null;
    }

    private Finding ReportLogin(string? reason) =>
        FindingCatalog
            .PoolerLogin.Warning(
                $"{Name} rejects the agent's login or commands",
                "Check haagent.pgbouncer.authentication, and admin_users and auth_file in pgbouncer.ini.",
                AdviceCommands.ShowPoolerStatus()
            )
            .WithDetail(reason);

    private bool PointsTo(PooledDatabase database, SqlAddress leader)
    {
        var isOnHostOfLeader = address == options.Address || address.Host == leader.Host;
        var isViaLoopback = isOnHostOfLeader && database.Server.IsLoopback && !leader.IsLoopback;
        return database.Server.Port == leader.Port && (database.Server.Host == leader.Host || isViaLoopback);
    }

    private string Run(string command) =>
        AdviceCommands.RunInPooler(address.Host, address.Port, $"{options.User.Username}", command);
}
