using HaAgent.Model.Findings;
using HaAgent.Platform.Network;

namespace HaAgent.Features.Health.Server;

/// <summary>Asks the local server whom it admits, and whether pg_rewind could work on it.</summary>
internal static class ServerAccessChecks
{
    /// <remarks>
    /// <c>pg_hba_file_rules</c> shows the files rather than the rules in effect. It names included files since
    /// PostgreSQL 16.
    /// </remarks>
    private const string Query = """
        SELECT current_setting('listen_addresses'), current_setting('ssl')::bool,
               current_setting('wal_log_hints') = 'on' OR current_setting('data_checksums') = 'on',
               string_agg(rule, ', ') FILTER (WHERE is_trusted AND NOT is_local),
               string_agg(rule, ', ') FILTER (WHERE is_trusted AND is_local),
               bool_or((pg_stat_file(file, true)).modification > pg_conf_load_time())
          FROM (SELECT format('line %s (%s)', line_number, concat_ws('/', address, netmask)) AS rule,
                       auth_method = 'trust' AND address IS NOT NULL
                           AND options::text ~ 'clientcert' IS NOT TRUE AS is_trusted,
                       address ~ '^(127[.][0-9.]+|::1|localhost|samehost)$'
                           AND netmask IN ('0.0.0.0', '::') IS NOT TRUE AS is_local,
                       coalesce(to_jsonb(r) ->> 'file_name', current_setting('hba_file')) AS file
                  FROM pg_hba_file_rules r) rules
        """;

    public static readonly SqlCheck Protection = new(FindingCatalog.HbaTrust, Query, (row, member) =>
    {
        var access = new ServerAccess($"{row[0]}", (string?)row[3], (string?)row[4], IsReloadPending: row[5] is true);
        return
        [
            CheckAuthentication(access, member),
            access.IsOnlyOnLoopback || row[1] is true ? null : ReportNoTls(member),
            .. CheckRewind(logsHints: row[2] is true, member),
        ];
    });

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

    private static Finding? CheckAuthentication(ServerAccess access, CheckedMember member)
    {
        if (access.IsOnlyOnLoopback && !member.HasProxies)
        {
            return null;
        }

        if (access.RemoteTrustRules is { } remoteRules)
        {
            return FindingCatalog
                .HbaTrust.Warning(
                    "pg_hba.conf admits remote clients without authentication",
                    "Replace the method trust with scram-sha-256 or cert, and reload the server.",
                    command: null
                )
                .WithDetail($"trust in {remoteRules}");
        }

        if (access.IsReloadPending)
        {
            return FindingCatalog.HbaTrust.Unknown(
                "pg_hba.conf has changed since the server loaded it",
                "Review the file, and reload the server.",
                member.Commands.Query("SELECT pg_catalog.pg_reload_conf()")
            );
        }

        if (member.HasProxies && access.LocalTrustRules is { } localRules)
        {
            return FindingCatalog
                .HbaTrust.Unknown(
                    "pg_hba.conf trusts connections from this host, which may come from a proxy",
                    "Replace the method trust, or silence this finding if no proxy forwards logins from that address.",
                    command: null
                )
                .WithDetail($"trust in {localRules}");
        }

        return null;
    }

    private static Finding ReportNoTls(CheckedMember member) =>
        FindingCatalog.PostgresNoTls.Warning(
            "PostgreSQL does not offer TLS",
            "Install a certificate on each member, and set the parameters ssl, ssl_cert_file and ssl_key_file.",
            member.Commands.EditConfig()
        );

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

    /// <param name="RemoteTrustRules">The rules that admit other hosts without authentication, or null.</param>
    /// <param name="LocalTrustRules">The same for TCP connections from this host.</param>
    private sealed record ServerAccess(
        string ListenAddresses,
        string? RemoteTrustRules,
        string? LocalTrustRules,
        bool IsReloadPending
    )
    {
        public bool IsOnlyOnLoopback => LoopbackHost.MatchesAll(ListenAddresses);
    }
}
