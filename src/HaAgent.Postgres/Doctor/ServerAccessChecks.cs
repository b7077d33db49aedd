using HaAgent.Model.Findings;
using HaAgent.Model.Server;
using HaAgent.Net;
using HaAgent.Postgres.FileSystem;
using HaAgent.Postgres.Runtime;

namespace HaAgent.Postgres.Doctor;

/// <summary>Asks the local server whom it admits, and whether pg_rewind could work on it.</summary>
public sealed class ServerAccessChecks
{
    /// <summary>The query with which an operator lists the rules. Their options can contain secrets.</summary>
    public const string ShowRules =
        "SELECT line_number, type, database, user_name, address, netmask, auth_method FROM pg_hba_file_rules";

    private const string Query = """
        SELECT current_setting('listen_addresses'), current_setting('ssl')::bool,
               current_setting('wal_log_hints') = 'on' OR current_setting('data_checksums') = 'on',
               string_agg(format('line %s (%s)', line_number, concat_ws('/', address, netmask)), ', ')
          FROM pg_hba_file_rules
         WHERE auth_method = 'trust' AND options::text ~ 'clientcert' IS NOT TRUE
           AND (address !~ '^(127[.][0-9.]+|::1|localhost|samehost)$' OR netmask IN ('0.0.0.0', '::'))
        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);

    private readonly ServerContext _context;

    internal ServerAccessChecks(ServerContext context) => _context = context;

    /// <summary>Returns nothing if the server is down. A failure of the query is thrown.</summary>
    public async Task<IEnumerable<Finding>> RunAsync(AdviceCommands commands)
    {
        if (_context.Readings.Latest.Sql is not SqlReading.Answered)
        {
            return [];
        }

        var hasRewindTool = UnixFileSystem.IsExecutable(_context.Configuration.GetToolPath("pg_rewind"));
        await using var session = await _context.ConnectAsync(Timeout, CancellationToken.None);
        var row = (await session.QueryAsync(Query))[0];
        return CheckProtection($"{row[0]}", usesTls: row[1] is true, (string?)row[3], commands)
            .Concat(CheckRewind(hasRewindTool, logsHints: row[2] is true, commands));
    }

    private static IEnumerable<Finding> CheckProtection(
        string addresses,
        bool usesTls,
        string? trustRules,
        AdviceCommands commands
    )
    {
        if (addresses.Split([',', ' '], StringSplitOptions.RemoveEmptyEntries).All(LoopbackHost.Matches))
        {
            yield return FindingCatalog.HbaTrust.Ok("PostgreSQL listens only on loopback");
            yield break;
        }

        yield return trustRules is null
            ? FindingCatalog.HbaTrust.Ok("PostgreSQL authenticates remote clients")
            : FindingCatalog.HbaTrust.Warning(
                "pg_hba.conf admits remote clients without authentication",
                evidence: null,
                "Replace the method trust with scram-sha-256 or cert.",
                commands.Query(ShowRules)
            ) with
            {
                Detail = $"trust in {trustRules}",
            };
        if (!usesTls)
        {
            yield return FindingCatalog.PostgresNoTls.Warning(
                "PostgreSQL does not offer TLS",
                evidence: null,
                "Install a certificate on each member, and set the parameters ssl, ssl_cert_file and ssl_key_file.",
                commands.EditConfig()
            );
        }
    }

    private IEnumerable<Finding> CheckRewind(bool hasTool, bool logsHints, AdviceCommands commands)
    {
        if (_context.Configuration.UsePgRewind && !(hasTool && logsHints))
        {
            yield return FindingCatalog.RewindUnusable.Warning(
                hasTool ? "pg_rewind needs wal_log_hints or data checksums" : "pg_rewind is not installed",
                evidence: null,
                hasTool ? "Turn on wal_log_hints, and restart the members." : "Install it in postgresql.bin_dir.",
                hasTool ? commands.SetParameter("wal_log_hints", "on") : commands.Doctor()
            );
        }
    }
}
