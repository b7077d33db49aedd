using System.Text.RegularExpressions;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Doctor;

/// <summary>The checks that run only on request, because they compare responses to <c>POST /diagnose</c>.</summary>
internal static partial class MemberComparison
{
    private static readonly TimeSpan WarningSkew = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CriticalSkew = TimeSpan.FromMinutes(1);

    /// <summary>Finds the members that see another leader, and may therefore be using another DCS.</summary>
    public static IEnumerable<Finding> CompareLeaders(IReadOnlyList<MemberEvidence> members, NodeName leader) =>
        from member in members
        let seen = member.Diagnosis?.Leader
        where seen is not null && seen != leader.Value
        let finding = FindingCatalog.DcsSplit.Critical(
            "the member sees another leader than the DCS shows",
            $"\"{seen}\" instead of \"{leader.Value}\"",
            "Check that the member reaches the same DCS, with the same namespace.",
            command: null
        )
        select finding.About(member.Name);

    /// <summary>Finds the clocks that differ from the others by more than the network delay can explain.</summary>
    public static IEnumerable<Finding> CompareClocks(IReadOnlyList<MemberEvidence> members)
    {
        var clocks = members
            .Where(member => member.Diagnosis is not null)
            .OrderBy(member => member.ClockOffset.Min)
            .ToList();
        foreach (var member in clocks)
        {
            // Compare with the median, so that the one wrong clock among three is the one that is named.
            var median = clocks[(clocks.Count - 1) / 2];
            var min = member.ClockOffset.Min - median.ClockOffset.Max;
            var max = member.ClockOffset.Max - median.ClockOffset.Min;
            var (proven, direction) = min > TimeSpan.Zero ? (min, "ahead of") : (-max, "behind");
            if (proven > WarningSkew)
            {
                var finding = FindingCatalog.ClockSkew.Create(
                    proven > CriticalSkew ? Severity.Critical : Severity.Warning,
                    $"the clock is {direction} that of {median.Name}",
                    $"by {Quantities.FormatSeconds(((min + max) / 2).Duration().TotalSeconds)}",
                    "Turn on NTP, which may step the clock. Schedules and event times depend on it, but leases do not.",
                    AdviceCommands.SynchronizeClock()
                );
                yield return finding.About(member.Name);
            }
        }
    }

    /// <summary>
    /// Finds the PostgreSQL parameters that a failover would change. A member with the <c>nofailover</c> tag is never
    /// promoted, so it may differ.
    /// </summary>
    public static IEnumerable<Finding> CompareParameters(IReadOnlyList<MemberEvidence> members)
    {
        var servers = members
            .Where(member => member.Diagnosis?.Parameters is not null && !member.Record.Tags.NoFailover)
            .ToDictionary(member => member.Name, member => member.Diagnosis!.Parameters!); // The filter excludes null.

        // A parameter with a pending restart differs until all members have restarted.
        var pending = members.SelectMany(member => member.Report.Document.GetFields("pending_restart_reason"));
        var names = servers
            .Values.SelectMany(server => server.Values.Select(parameter => parameter.Name))
            .Except(servers.Values.SelectMany(server => server.RoleParameters))
            .Except(pending.Select(change => change.Name));
        return from name in names
            where !MemberParameter().IsMatch(name)
            let values = servers.ToLookup(
                server => Array.Find(server.Value.Values, parameter => parameter.Name == name)?.Value ?? "the default",
                server => server.Key
            )
            where values.Count > 1
            select FindingCatalog.MemberDrift.Warning(
                $"{name} differs between the members",
                string.Join(
                    "; ",
                    values.Select(value => $"{PrintableText.Excerpt(value.Key)} on {string.Join(", ", value)}")
                ),
                "Set it for the cluster, and remove it from the local files and from ALTER SYSTEM. If it holds a secret, copy it to each member instead.",
                command: null
            );
    }

    /// <summary>Compares <c>pg_hba.conf</c> between the members that can be promoted.</summary>
    public static IEnumerable<Finding> CompareHbaRules(IReadOnlyList<MemberEvidence> members)
    {
        var groups = members
            .Where(member => member.Diagnosis?.Parameters?.HbaDigest is not null && !member.Record.Tags.NoFailover)
            .ToLookup(member => member.Diagnosis!.Parameters!.HbaDigest, member => member.Name);
        if (groups.Count > 1)
        {
            yield return FindingCatalog.MemberDrift.Warning(
                "pg_hba.conf differs between the members, so a failover may lock clients out",
                string.Join("; ", groups.Select(group => $"one version on {string.Join(", ", group)}")),
                "Give all members the same rules, and reload their servers.",
                command: null
            );
        }
    }

    /// <summary>Matches the parameters that depend on the host or on the role.</summary>
    [GeneratedRegex(
        """
            \A(
                listen_addresses|port|cluster_name|bonjour_name|syslog_ident|log_filename|krb_server_keyfile
                | primary_\w+|recovery_(target\w*|end_command|min_apply_delay)|restore_command|archive_cleanup_command
                | synchronous_standby_names|synchronized_standby_slots|hot_standby_feedback
                | default_transaction_read_only
                | \w+_(file|dir|directory|directories)
            )\z
            """,
        RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture
    )]
    private static partial Regex MemberParameter();
}
