using HaAgent.HostSetup.Local;

namespace HaAgent.HostSetup.Servers;

/// <summary>Runs SQL with <c>psql</c>, because only a process of <c>postgres</c> has a <c>peer</c> login.</summary>
/// <param name="variables">
/// The connection, as libpq's variables. Unlike arguments, other users cannot read them.
/// </param>
internal sealed class SqlShell(Dictionary<string, string> variables)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    /// <summary>The superuser on this host. Its commits wait for no standby.</summary>
    public static SqlShell Local(int port) =>
        new(
            new()
            {
                ["PGHOST"] = "/run/postgresql",
                ["PGPORT"] = $"{port}",
                ["PGUSER"] = "postgres",
                ["PGOPTIONS"] = $"{Options} -c synchronous_commit=local",
            }
        );

    /// <summary>A user of the cluster on the primary, with its password and verified TLS.</summary>
    public static SqlShell Primary(
        IEnumerable<string> addresses,
        int port,
        string user,
        string database = "postgres"
    ) =>
        new(
            new()
            {
                ["PGHOST"] = string.Join(',', addresses),
                ["PGPORT"] = $"{port}",
                ["PGUSER"] = user,
                ["PGDATABASE"] = database,
                ["PGPASSWORD"] = ClusterPasswords.Read(user),
                ["PGTARGETSESSIONATTRS"] = "read-write",
                ["PGSSLMODE"] = "verify-full",
                ["PGSSLROOTCERT"] = HostFiles.CaCertificate,
                ["PGSSLCERT"] = HostFiles.MemberCertificate,
                ["PGSSLKEY"] = HostFiles.MemberCertificate,
            }
        );

    private static string Options =>
        "-c search_path=pg_catalog -c statement_timeout=0 -c default_transaction_read_only=off";

    /// <summary>The functions of <see cref="FindCommitProblemAsync"/>.</summary>
    public static string[] CommitFunctions => ["pg_catalog.lo_create(oid)", "pg_catalog.lo_unlink(oid)"];

    /// <summary>Returns the rows, with a line for each.</summary>
    /// <exception cref="SetupException">The login or a statement has failed.</exception>
    public async Task<string> QueryAsync(string sql)
    {
        var (output, problem) = await TryAsync(sql);
        return problem is null ? output : throw new SetupException(problem);
    }

    /// <summary>Commits a transaction that writes WAL, and so waits for a standby, but leaves no data.</summary>
    /// <returns>Null if the commit was acknowledged.</returns>
    public async Task<string?> FindCommitProblemAsync() =>
        (await TryAsync("BEGIN READ WRITE; SELECT pg_catalog.lo_unlink(pg_catalog.lo_create(0)); COMMIT")).Problem;

    /// <returns>The rows, or else the reason why there are none.</returns>
    public async Task<(string Output, string? Problem)> TryAsync(string sql, TimeSpan? timeout = null)
    {
        var environment = new Dictionary<string, string>(variables)
        {
            ["PGCONNECT_TIMEOUT"] = "3",
            ["PGCLIENTENCODING"] = "UTF8",
        };
        environment.TryAdd("PGOPTIONS", Options);
        environment.TryAdd("PGDATABASE", "postgres");

        // Debian's wrapper would first read the configuration of a server that may not exist.
        var psql = $"{PostgresPrograms.GetDirectory(PostgresPrograms.FindNewest())}/psql";
        var command = HostShell.AsPostgres(psql, "-XAtqw", "--set=ON_ERROR_STOP=1", "--set=VERBOSITY=terse");
        var result = await HostShell.TryAsync(
            command with
            {
                Input = sql,
                Environment = environment,
            },
            timeout ?? Timeout
        );
        return (result.Output.Trim(), result.Succeeded ? null : result.Error.Trim());
    }
}
