using HaAgent.Model.Doctor;
using HaAgent.Model.Formats;
using HaAgent.Postgres.PgBouncer;

namespace HaAgent.Routing.PgBouncer;

/// <summary>A result of <see cref="PoolerCheck"/>.</summary>
/// <param name="IsError">Whether the finding fails <c>--validate-config</c>.</param>
internal sealed record PoolerFinding(string Message, bool IsError)
{
    /// <summary>Whether the periodic probe of the local pooler reports the same problem.</summary>
    public bool IsFoundByProbe { get; init; }

    public override string ToString() => IsError ? Message : $"warning: {Message}";
}

/// <summary>Compares the settings with the database file and with the running poolers. Changes nothing.</summary>
internal static class PoolerCheck
{
    public const string SessionRemedy =
        "it has pool_mode = session; use transaction pooling, or set haagent.pgbouncer.on_pause_timeout to terminate";

    private const double MaxLoginRetrySeconds = 2;

    public static async Task<IReadOnlyList<PoolerFinding>> RunAsync(
        PgBouncerOptions options,
        TimeProvider clock,
        CancellationToken cancellationToken
    )
    {
        PoolerAddress?[] addresses = [options.Address, .. options.Poolers ?? []];
        var findings = await Task.WhenAll(
            addresses
                .OfType<PoolerAddress>()
                .Distinct()
                .Select(address => CheckPoolerAsync(address, options, clock, cancellationToken))
        );
        return [.. CheckFile(options), .. findings.SelectMany(list => list)];
    }

    /// <summary>Queries one pooler for <c>haagentctl doctor</c>.</summary>
    /// <param name="leader">The leader's server; null if no leader is known to accept writes.</param>
    public static async Task<PoolerDiagnosis> DiagnoseAsync(
        PoolerAddress address,
        PgBouncerOptions options,
        PoolerAddress? leader,
        TimeProvider clock
    )
    {
        var diagnosis = new PoolerDiagnosis(address.ToString(), Error: null, leader?.ToString(), [], []);
        try
        {
            var (databases, findings) = await InspectAsync(address, options, clock, CancellationToken.None);
            return diagnosis with
            {
                Databases =
                [
                    .. from database in databases
                    where options.Selects(database.Name)
                    select new PoolerDatabase(database.Name, database.Server.ToString(), database.IsPaused),
                ],
                SettingProblems = [.. findings.Select(finding => finding.Message)],
            };
        }
        catch (PgBouncerException e)
        {
            return diagnosis with { Error = e.Message };
        }
    }

    /// <summary>Warns of a database in which one connected client would abort a switchover; otherwise null.</summary>
    public static string? DescribeSessionPooling(
        PoolerAddress address,
        PgBouncerOptions options,
        IReadOnlyDictionary<string, string> settings,
        IEnumerable<PooledDatabase> databases
    )
    {
        var affected =
            from database in databases
            let mode = database.PoolMode.Length > 0 ? database.PoolMode : settings.GetValueOrDefault("pool_mode")
            where mode == "session" && options.Selects(database.Name) && !options.TerminatesOnTimeout
            select database.Name;
        return affected.FirstOrDefault() is { } name
            ? $"PgBouncer at {address} cannot pause the database {name} while it has a client: {SessionRemedy}"
            : null;
    }

    private static PoolerFinding[] CheckFile(PgBouncerOptions options)
    {
        try
        {
            if (options.DatabasesFile is { } path)
            {
                new PgBouncerDatabasesFile(path, options.Databases).Check();
            }

            return [];
        }
        catch (PgBouncerException e)
        {
            return [new PoolerFinding(e.Message, IsError: true)];
        }
    }

    private static async Task<PoolerFinding[]> CheckPoolerAsync(
        PoolerAddress address,
        PgBouncerOptions options,
        TimeProvider clock,
        CancellationToken cancellationToken
    )
    {
        var isLocal = address == options.Address;
        var isOnlyMonitored = isLocal && options.DatabasesFile is null && options.Poolers?.Contains(address) != true;
        try
        {
            var (_, findings) = await InspectAsync(address, options, clock, cancellationToken);
            return isOnlyMonitored ? [] : findings;
        }
        catch (PgBouncerException e)
        {
            // Another host may be down for maintenance, which is no fault of this configuration.
            var setting = $"{PgBouncerOptions.Section}.{(isLocal ? "address" : "poolers")}";
            return [new($"{setting}: {e.Message}", IsError: isLocal || !e.IsUnreachable) { IsFoundByProbe = isLocal }];
        }
    }

    /// <summary>Logs in to a pooler, and returns its databases and the problems of its settings.</summary>
    /// <exception cref="PgBouncerException">The pooler does not respond, or rejects the login.</exception>
    private static async Task<(IReadOnlyList<PooledDatabase> Databases, PoolerFinding[] Findings)> InspectAsync(
        PoolerAddress address,
        PgBouncerOptions options,
        TimeProvider clock,
        CancellationToken cancellationToken
    )
    {
        await using var console = new PgBouncerConsole(address, options.User, clock);
        var settings = await console.GetSettingsAsync(cancellationToken);
        var databases = await console.GetDatabasesAsync(cancellationToken);
        List<PoolerFinding> findings =
        [
            .. CheckSettings(address, options, settings),
            .. CheckDatabases(address, options, databases),
        ];
        if (DescribeSessionPooling(address, options, settings, databases) is { } problem)
        {
            findings.Add(new(problem, IsError: false));
        }

        return (databases, [.. findings]);
    }

    private static IEnumerable<PoolerFinding> CheckSettings(
        PoolerAddress address,
        PgBouncerOptions options,
        IReadOnlyDictionary<string, string> settings
    )
    {
        var user = options.User.Username;
        var admins = settings.GetValueOrDefault("admin_users", "").Split(',', StringSplitOptions.TrimEntries);
        if (user != PgBouncerOptions.BuiltInUser && !admins.Contains(user))
        {
            yield return new PoolerFinding(
                $"{PgBouncerOptions.Section}.authentication.username = '{user}': PgBouncer at {address} lets this user only read. Add the user to admin_users in pgbouncer.ini",
                IsError: true
            );
        }

        var retry = settings.GetValueOrDefault("server_login_retry");
        if (ValueParsers.ParseReal(retry) > MaxLoginRetrySeconds)
        {
            yield return new PoolerFinding(
                $"PgBouncer at {address} has server_login_retry = {retry}, so it can reject clients for that many seconds after a failover. Set it to 1 in pgbouncer.ini",
                IsError: false
            );
        }
    }

    private static IEnumerable<PoolerFinding> CheckDatabases(
        PoolerAddress address,
        PgBouncerOptions options,
        IReadOnlyList<PooledDatabase> databases
    ) =>
        from database in databases
        where database.MinPoolSize > 0 && options.Selects(database.Name)
        select new PoolerFinding(
            $"PgBouncer at {address} has min_pool_size = {database.MinPoolSize} for the database {database.Name}. If that database follows the leader, its clients can be rejected after a switchover. Set it to 0",
            IsError: false
        );
}
