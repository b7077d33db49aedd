using HaAgent.Model.Findings;
using HaAgent.Platform.Network;

namespace HaAgent.Features.Health.Server;

/// <summary>Asks the local server whom it admits, and whether pg_rewind could work on it.</summary>
internal static class ServerAccessChecks
{
    /// <remarks><c>pg_hba_file_rules</c> shows the files rather than the rules in effect.</remarks>
    private const string Query = """
        SELECT current_setting('listen_addresses'), current_setting('ssl')::bool,
               current_setting('wal_log_hints') = 'on' OR current_setting('data_checksums') = 'on',
               string_agg(format('line %s (%s)', line_number, concat_ws('/', address, netmask)), ', ')
          FROM pg_hba_file_rules
         WHERE auth_method = 'trust' AND options::text ~ 'clientcert' IS NOT TRUE
           AND (address !~ '^(127[.][0-9.]+|::1|localhost|samehost)$' OR netmask IN ('0.0.0.0', '::'))
        """;

    public static readonly SqlCheck Protection = new(FindingCatalog.TrustAuthentication, Query, (row, member) =>
        CheckRewind(logsHints: row[2] is true, member)
            .Concat(LoopbackHost.MatchesAll($"{row[0]}") ? [] : CheckAccess(hasTls: row[1] is true, (string?)row[3]))
    );

    /// <param name="trustRules">The rules that admit other hosts without authentication, or null.</param>
    private static IEnumerable<Finding> CheckAccess(bool hasTls, string? trustRules)
    {
        if (trustRules is not null)
        {
            yield return FindingCatalog
                .TrustAuthentication.Warning(
                    "pg_hba.conf admits remote clients without authentication",
                    "Replace the method trust with scram-sha-256 or cert, and reload the server.",
                    command: null
                )
                .WithDetail($"trust in {trustRules}");
        }

        if (!hasTls)
        {
            yield return FindingCatalog.TlsOff.Warning(
                "PostgreSQL does not offer TLS",
                "Install a certificate on each member, and set the parameters ssl, ssl_cert_file and ssl_key_file.",
                command: null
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
