using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.Ctl.Doctor.Gathering;
using HaAgent.Model.Doctor;
using HaAgent.Model.Formats;

namespace HaAgent.Ctl.Doctor.Checks;

/// <summary>Checks that the configured parameters are in effect, and are the same on all members.</summary>
internal static partial class ParameterChecks
{
    public static IEnumerable<Finding> CheckPendingRestart(ClusterEvidence evidence) =>
        evidence.ForEachMember(member => [CheckPendingRestart(member)]);

    public static IEnumerable<Finding> CheckDrift(ClusterEvidence evidence)
    {
        var servers = evidence
            .Members.Select(member => (member.Name, Server: member.Diagnosis?.Node.Server.Value))
            .Where(member => member.Server is not null)
            .Select(member => (member.Name, Server: member.Server!))
            .ToList();
        var differences = FindDifferences(servers).Append(CheckVersions(evidence));
        return evidence
            .ForEachServer(CheckIgnoredSettings)
            .Concat(
                servers.Count > 1
                    ? differences.OrOk(
                        $"the parameters are the same on {string.Join(", ", servers.Select(server => server.Name))}"
                    )
                    : differences
                        .OfType<Finding>()
                        .Append(Finding.Unknown("there are no two servers to compare", "See the check members."))
            );
    }

    private static Finding CheckPendingRestart(MemberEvidence member)
    {
        var changes = member.Status?.Document.CopyField("pending_restart_reason") as JsonObject ?? [];

        // The agent reports the changes that it has made, and PostgreSQL also those of ALTER SYSTEM.
        var server = member.Diagnosis?.Node.Server;
        var parameters = changes
            .Select(change => $"{change.Key} ({GetValue(change, "old_value")} to {GetValue(change, "new_value")})")
            .Concat((server?.Value?.PendingRestart ?? []).Where(name => !changes.ContainsKey(name)))
            .ToList();
        if (parameters.Count > 0 || member.Status?.Document.IsTrue("pending_restart") == true)
        {
            return Finding.Warning(
                $"a restart is pending for {string.Join(", ", parameters.DefaultIfEmpty("a parameter"))}",
                "Run haagentctl restart --pending, on the replicas first."
            );
        }

        return server?.Check(_ => [Finding.Ok("no restart is pending")]).First() ?? member.ReportGap();

        static string GetValue(KeyValuePair<string, JsonNode?> change, string key) =>
            new SecretRedactor().MaskParameter(
                change.Key,
                ValueParsers.GetText((change.Value as JsonObject)?[key]) ?? ""
            );
    }

    private static IEnumerable<Finding> CheckIgnoredSettings(ServerDiagnosis server, NodeDiagnosis node)
    {
        if (server.OverriddenParameters.Length > 0)
        {
            yield return Finding.Warning(
                $"ALTER SYSTEM overrides the configured value of {string.Join(", ", server.OverriddenParameters)}",
                "Run ALTER SYSTEM RESET on the member, and use haagentctl edit-config instead."
            );
        }

        if (node.InvalidSettings.Length > 0)
        {
            yield return Finding.Warning(
                $"the dynamic configuration has an invalid value for {string.Join(", ", node.InvalidSettings)}",
                "Correct it with haagentctl edit-config. haagentctl list shows what is expected."
            );
        }
    }

    private static IEnumerable<Finding?> FindDifferences(List<(string Name, ServerDiagnosis Server)> members) =>
        from name in members
            .SelectMany(member => member.Server.Parameters.Select(parameter => parameter.Name))
            .Except(members.SelectMany(member => member.Server.RoleParameters))
        where !MemberParameter().IsMatch(name)
        let values = members.ToLookup(
            member => Array.Find(member.Server.Parameters, parameter => parameter.Name == name)?.Value ?? "the default",
            member => member.Name
        )
        where values.Count > 1
        select Finding.Warning(
            $"{name} differs: {Describe(values)}",
            "Set it with haagentctl edit-config, and remove it from the local files and from ALTER SYSTEM."
        );

    private static Finding? CheckVersions(ClusterEvidence evidence)
    {
        var versions = evidence
            .Members.Where(member => member.Status?.ServerVersion is not null)
            .ToLookup(member => member.Status!.ServerVersion!, member => member.Name);
        return versions.Count > 1
            ? Finding.Warning($"the version of PostgreSQL differs: {Describe(versions)}", "Finish the minor upgrade.")
            : null;
    }

    private static string Describe(ILookup<string, string> values) =>
        string.Join("; ", values.Select(value => $"{PrintableText.Excerpt(value.Key)} on {string.Join(", ", value)}"));

    /// <summary>Matches the parameters that depend on the host or on the role.</summary>
    [GeneratedRegex(
        """
            \A(
                listen_addresses|port|cluster_name|bonjour_name|syslog_ident|log_filename|krb_server_keyfile
                | primary_\w+|recovery_(target\w*|end_command|min_apply_delay)|restore_command|archive_cleanup_command
                | synchronous_standby_names|synchronized_standby_slots|hot_standby_feedback
                | \w+_(file|dir|directory|directories)
            )\z
            """,
        RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture
    )]
    private static partial Regex MemberParameter();
}
