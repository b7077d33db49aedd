using System.Text.Json.Nodes;
using HaAgent.Configuration.Dynamic;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Platform.Http;

namespace HaAgent.Ctl.Editing;

/// <summary>
/// Validates a change of the dynamic configuration before <c>haagentctl</c> writes the change to the DCS.
/// </summary>
internal static class ChangeValidator
{
    private const string CheckYourself = "If the rules admit the agents and replication, use --force.";
    private const int MaxReasonLength = 200;

    private static readonly TimeSpan MemberTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Rejects the faults that the change introduces. An invalid setting that the change does not touch causes a
    /// warning, not an error.
    /// </summary>
    /// <exception cref="CtlException">The change is refused.</exception>
    public static async Task ValidateAsync(
        CtlContext context,
        ClusterState cluster,
        JsonObject before,
        JsonObject after
    )
    {
        var change = new ConfigChange(before, after);
        if (change.FindDanger() is { } danger)
        {
            throw CreateRejection(danger);
        }

        // patronictl stores any value.
        if (context.IsPatronictl)
        {
            return;
        }

        CheckResumedArchiving(context, before, after);
        if (change.FindInvalidValues(context.Dcs.Name) is { } invalid)
        {
            throw CreateRejection(invalid);
        }

        var changes = DynamicDocument.CreatePatch(before, after);
        var validated = CheckedConfig.Validate(after);
        foreach (var setting in validated.Invalid)
        {
            context.Log.Warning($"The configuration still has an invalid setting: {setting.Message}");
        }

        foreach (var warning in CheckedConfig.Validate(changes).Warnings)
        {
            context.Log.Warning(warning);
        }

        var settings = GetSettingsToValidateOnMember(changes);
        if (settings.Count > 0)
        {
            await ValidateOnMemberAsync(context, cluster, settings);
        }

        // postgresql.pg_hba replaces the whole file, so a list that omits a rule can lock out the agents or
        // replication.
        if (GetLoginSettings(changes).Count > 0)
        {
            await CheckLockoutsAsync(context, cluster, GetLoginSettings(after));
        }

        WarnAboutOverriddenSettings(context, validated.Document, changes);
        if (changes["postgresql"] is JsonObject { Count: > 0 } section)
        {
            await WarnAboutHiddenSettingsAsync(context, cluster, section);
        }
    }

    /// <summary>Asks every member, because each has its own file and its own <c>ALTER SYSTEM</c> settings.</summary>
    private static async Task WarnAboutHiddenSettingsAsync(CtlContext context, ClusterState cluster, JsonObject section)
    {
        var members = cluster.Members.Where(member => member.RunsHaAgent).ToList();
        var responses = await Task.WhenAll(
            from member in members
            let body = new JsonObject { ["postgresql"] = section.DeepClone() }
            select context.Api.SendAsync(HttpMethod.Post, member, "check-effect", body, MemberTimeout)
        );
        foreach (var (member, response) in members.Zip(responses).Where(pair => pair.Second.Status != 200))
        {
            var lines =
                response.Status == 422
                    ? response.Text.TrimEnd().Split('\n')
                    :
                    [
                        $"it could not be checked whether the member overrides the change ({DescribeFailure(response)})",
                    ];
            foreach (var line in lines)
            {
                context.Log.Warning($"{member.Name}: {line}");
            }
        }
    }

    /// <summary>Returns the keys of the <c>postgresql</c> section that decide whether the agent can log in.</summary>
    private static JsonObject GetLoginSettings(JsonObject document) =>
        new(
            from setting in document["postgresql"] as JsonObject ?? []
            where
                setting.Key is "database" or "use_unix_socket"
                || setting.Key.StartsWith("pg_hba", StringComparison.Ordinal)
            select KeyValuePair.Create(setting.Key, setting.Value?.DeepClone())
        );

    /// <summary>
    /// Asks every member, because users and addresses are local settings. A check that could not run has not passed.
    /// With <c>--force</c> it is only a warning, so that a lockout can be corrected while the members are down.
    /// </summary>
    private static async Task CheckLockoutsAsync(CtlContext context, ClusterState cluster, JsonObject settings)
    {
        if (cluster.Members.IsEmpty)
        {
            RequireForce(context, "postgresql.pg_hba could not be checked, because no member is up", CheckYourself);
        }

        var body = new JsonObject { ["postgresql"] = settings };
        foreach (var member in MemberSelection.LeaderFirst(cluster))
        {
            var response = member.RunsHaAgent
                ? await context.Api.SendAsync(HttpMethod.Post, member, "check-hba", body, MemberTimeout)
                : null;
            if (response?.Status == 422)
            {
                RequireForce(
                    context,
                    $"postgresql.pg_hba on {member.Name}: {response.Text.TrimEnd()}",
                    "The list replaces the whole file. Add the rules, or use --force."
                );
            }
            else if (response?.Status != 200)
            {
                var reason = response is null ? "it does not run HaAgent" : DescribeFailure(response);
                RequireForce(
                    context,
                    $"postgresql.pg_hba could not be checked on {member.Name} ({reason})",
                    CheckYourself
                );
            }
        }
    }

    private static void RequireForce(CtlContext context, string problem, string advice)
    {
        if (!context.IsForced)
        {
            throw CreateRejection($"{problem}. {advice}");
        }

        context.Log.Warning(problem);
    }

    private static string DescribeFailure(MemberReply response) =>
        response.Status is { } code
            ? $"status code={code} {PrintableText.Excerpt(response.Text.TrimEnd(), MaxReasonLength)}".TrimEnd()
            : response.Text;

    /// <summary>
    /// Requires <c>--force</c> before a copy of a cluster archives WAL, possibly to its source's archive.
    /// </summary>
    private static void CheckResumedArchiving(CtlContext context, JsonObject before, JsonObject after)
    {
        var isResumed =
            ArchiveSchema.IsSuspended.ReadOrDefault(before) && !ArchiveSchema.IsSuspended.ReadOrDefault(after);
        if (isResumed && !context.IsForced)
        {
            throw CreateRejection(
                "This cluster was created with the archive of its source. Archiving there damages the source's backups. "
                    + "If all members now have another archive, or the source is gone permanently, use --force."
            );
        }
    }

    /// <summary>
    /// Warns of a change that is stored but has no effect, because the failover profile overrides it.
    /// </summary>
    private static void WarnAboutOverriddenSettings(CtlContext context, JsonObject document, JsonObject changes)
    {
        var local = new LocalSettings(Postgresql: null, Tags: null, HasBootstrap: false);
        if (HaSettingsReader.Read(document, local) is not HaSettingsResult.Accepted accepted)
        {
            return;
        }

        var settings = accepted.Settings;
        foreach (var (name, _) in changes.Where(change => IsOverridden(settings, change.Key, change.Value)))
        {
            context.Log.Warning(
                $"The change of {name} has no effect while the failover profile \"{settings.Profile.Name}\" is in force. "
                    + "To use the value, set haagent.failover_profile to default"
            );
        }
    }

    private static bool IsOverridden(HaSettings settings, string name, JsonNode? value) =>
        name switch
        {
            "ttl" or "loop_wait" or "retry_timeout" => value is not null && settings.Profile.Timing is not null,
            "failsafe_mode" => ValueParsers.ParseBool(value) == false && settings.IsFailsafeConfigured,
            _ => false,
        };

    private static CtlException CreateRejection(string lines) => new($"The configuration was not changed:\n{lines}");

    /// <summary>
    /// Returns the changes that only a member can validate: PostgreSQL parameters, and commands that the member's local
    /// configuration may forbid.
    /// </summary>
    private static JsonObject GetSettingsToValidateOnMember(JsonObject changes)
    {
        var changed = new JsonObject();
        foreach (var (name, value) in changes["postgresql"] as JsonObject ?? [])
        {
            var setsParameters =
                IsParameterSection(name)
                && value is JsonObject map
                && map.Any(parameter => parameter.Value is not null);
            var singleSetting = new JsonObject { ["postgresql"] = new JsonObject { [name] = value?.DeepClone() } };
            if (setsParameters || CommandSettings.FindAll(singleSetting).Any())
            {
                changed[name] = value?.DeepClone();
            }
        }

        return changed;
    }

    /// <summary>
    /// Asks a member to validate the settings against its server's parameter catalog (<c>pg_settings</c>). The client
    /// cannot do that itself, because PostgreSQL might not be installed on this host. If no member can validate the
    /// settings, they are accepted.
    /// </summary>
    private static async Task ValidateOnMemberAsync(CtlContext context, ClusterState cluster, JsonObject settings)
    {
        var body = new JsonObject { ["postgresql"] = settings };
        var failures = new List<string>();
        foreach (var member in MemberSelection.LeaderFirst(cluster).Where(member => member.RunsHaAgent))
        {
            var response = await context.Api.SendAsync(HttpMethod.Post, member, "check-config", body, MemberTimeout);
            switch (response.Status)
            {
                case 200:
                    return;
                case 422:
                    throw CreateRejection(response.Text.TrimEnd());
                default:
                    failures.Add($"{member.Name}: {DescribeFailure(response)}");
                    break;
            }
        }

        var reason = failures.Count == 0 ? "no member runs HaAgent" : string.Join("; ", failures);
        if (settings.Any(pair => IsParameterSection(pair.Key)))
        {
            context.Log.Warning(
                $"The PostgreSQL parameters could not be checked against a server's catalog ({reason})"
            );
        }
    }

    private static bool IsParameterSection(string key) =>
        key == "recovery_conf" || key.StartsWith("parameters", StringComparison.Ordinal);
}
