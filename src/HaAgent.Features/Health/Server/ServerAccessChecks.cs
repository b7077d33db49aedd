using HaAgent.Model.Findings;
using HaAgent.Platform.Network;

namespace HaAgent.Features.Health.Server;

/// <summary>Asks the local server whom it admits, and whether pg_rewind could work on it.</summary>
internal static class ServerAccessChecks
{
    private const string Query = """
        SELECT current_setting('listen_addresses'), current_setting('ssl')::bool,
               current_setting('wal_log_hints') = 'on' OR current_setting('data_checksums') = 'on',
               string_agg(format('line %s (%s)', line_number, concat_ws('/', address, netmask)), ', ')
          FROM pg_hba_file_rules
         WHERE auth_method = 'trust' AND options::text ~ 'clientcert' IS NOT TRUE
           AND (address !~ '^(127[.][0-9.]+|::1|localhost|samehost)$' OR netmask IN ('0.0.0.0', '::'))
        """;

    public static readonly SqlCheck Protection = new(FindingCatalog.HbaTrust, Query, (row, member) =>
        CheckProtection($"{row[0]}", usesTls: row[1] is true, (string?)row[3], member)
            .Concat(CheckRewind(logsHints: row[2] is true, member))
    );

    /// <remarks>A rule for all addresses is the usual end of a list of allowed ones, so it is not reported.</remarks>
    public static readonly SqlCheck BypassedRules = new(
        FindingCatalog.HbaBypassed,
        """
        SELECT string_agg(format('line %s (%s)', line_number, concat_ws('/', address, netmask)), ', ')
          FROM pg_hba_file_rules
         WHERE auth_method = 'reject' AND address NOT IN ('all', '0.0.0.0', '::') AND database <> '{replication}'
        HAVING count(*) > 0
        """,
        (row, member) =>
            member.HasProxies
                ? FindingCatalog
                    .HbaBypassed.Warning(
                        "addresses that pg_hba.conf rejects can still connect through the proxies",
                        "PostgreSQL sees only the address of HAProxy or PgBouncer",
                        "Block those addresses in the firewall or in the proxy that clients reach first. Then silence this finding.",
                        command: null
                    )
                    .WithDetail($"reject in {row[0]}")
                : null
    );

    private static IEnumerable<Finding> CheckProtection(
        string addresses,
        bool usesTls,
        string? trustRules,
        CheckedMember member
    )
    {
        if (addresses.Split([',', ' '], StringSplitOptions.RemoveEmptyEntries).All(LoopbackHost.Matches))
        {
            yield return FindingCatalog.HbaTrust.Ok("PostgreSQL listens only on loopback");
            yield break;
        }

        var limit = member.HasProxies ? ", but cannot filter addresses behind a proxy" : "";
        yield return trustRules is null
            ? FindingCatalog.HbaTrust.Ok($"PostgreSQL authenticates clients{limit}")
            : FindingCatalog
                .HbaTrust.Warning(
                    "pg_hba.conf admits remote clients without authentication",
                    "Replace the method trust with scram-sha-256 or cert.",
                    command: null
                )
                .WithDetail($"trust in {trustRules}");
        if (!usesTls)
        {
            yield return FindingCatalog.PostgresNoTls.Warning(
                "PostgreSQL does not offer TLS",
                "Install a certificate on each member, and set the parameters ssl, ssl_cert_file and ssl_key_file.",
                member.Commands.EditConfig()
            );
        }
    }

    private static IEnumerable<Finding> CheckRewind(bool logsHints, CheckedMember member)
    {
        var hasTool = member.HasRewindTool;
        if (member.Configuration.UsePgRewind && !(hasTool && logsHints))
        {
            yield return FindingCatalog.RewindUnusable.Warning(
                hasTool ? "pg_rewind needs wal_log_hints or data checksums" : "pg_rewind is not installed",
                hasTool ? "Turn on wal_log_hints, and restart the members." : "Install it in postgresql.bin_dir.",
                hasTool ? member.Commands.SetParameter("wal_log_hints", "on") : null
            );
        }
    }
}
