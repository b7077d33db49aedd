using System.Text.Json.Nodes;
using HaAgent.Core.Cluster;
using HaAgent.Core.Settings;
using HaAgent.Ctl.Members;
using HaAgent.Ctl.Rest;
using HaAgent.Ctl.Store;

namespace HaAgent.Ctl.Editing;

/// <summary>Validates a change of the dynamic configuration before <c>edit-config</c> writes it to the DCS.</summary>
internal static class ChangeValidator
{
    private static readonly TimeSpan MemberTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Rejects invalid values in the change. Invalid settings that the change does not touch only cause a warning.
    /// </summary>
    /// <exception cref="CtlException">The change sets an invalid value.</exception>
    public static async Task ValidateAsync(
        CtlContext context,
        ClusterState cluster,
        JsonObject before,
        JsonObject after,
        CancellationToken cancellationToken
    )
    {
        var changes = DynamicDocument.Changes(before, after);
        var invalid = CheckedConfig.Of(after).Invalid.ToLookup(setting => setting.IsTouchedBy(changes));
        if (invalid[true].Any())
        {
            throw Rejection(string.Join('\n', invalid[true].Select(setting => setting.Message)));
        }

        foreach (var setting in invalid[false])
        {
            context.Log.Warning($"The configuration still has an invalid setting: {setting.Message}");
        }

        if (SettingsForMembers(changes) is { Count: > 0 } settings)
        {
            await AskMembersAsync(context, cluster, settings, cancellationToken);
        }
    }

    private static CtlException Rejection(string lines) => new($"The configuration was not changed:\n{lines}");

    /// <summary>
    /// Returns the changes that only a member can validate: PostgreSQL parameters, and commands that its local
    /// configuration may forbid.
    /// </summary>
    private static JsonObject SettingsForMembers(JsonObject changes)
    {
        var changed = new JsonObject();
        foreach (var (name, value) in changes["postgresql"] as JsonObject ?? [])
        {
            var setsParameters = HoldsParameters(name) && value is JsonObject map && map.Any(p => p.Value is not null);
            var alone = new JsonObject { ["postgresql"] = new JsonObject { [name] = value?.DeepClone() } };
            if (setsParameters || CommandSettings.In(alone).Any())
            {
                changed[name] = value?.DeepClone();
            }
        }

        return changed;
    }

    /// <summary>
    /// Asks a member to validate the settings against its server's catalog, because this host may not have PostgreSQL
    /// installed.
    /// </summary>
    private static async Task AskMembersAsync(
        CtlContext context,
        ClusterState cluster,
        JsonObject settings,
        CancellationToken cancellationToken
    )
    {
        var body = new JsonObject { ["postgresql"] = settings };
        var failures = new List<string>();
        foreach (var member in MemberSelection.LeaderFirst(cluster).Where(RunsHaAgent))
        {
            var answer = await context.Api.SendAsync(
                HttpMethod.Post,
                member,
                "check-config",
                body,
                MemberTimeout,
                cancellationToken
            );
            switch (answer)
            {
                case ApiAnswer.Responded { Code: 200 }:
                    return;
                case ApiAnswer.Responded { Code: 422, Body: var lines }:
                    throw Rejection(lines.TrimEnd());
                default:
                    failures.Add($"{member.Name}: {Describe(answer)}");
                    break;
            }
        }

        var reason = failures.Count == 0 ? "no member runs HaAgent" : string.Join("; ", failures);
        if (settings.Any(pair => HoldsParameters(pair.Key)))
        {
            context.Log.Warning(
                $"The PostgreSQL parameters could not be checked against a server's catalog ({reason})"
            );
        }
    }

    private static bool HoldsParameters(string key) =>
        key == "recovery_conf" || key.StartsWith("parameters", StringComparison.Ordinal);

    private static bool RunsHaAgent(Member member) => StoredJson.Object(member.Raw).ContainsKey("haagent");

    private static string Describe(ApiAnswer answer) =>
        answer switch
        {
            ApiAnswer.Responded answered => FormattableString.Invariant($"status code={answered.Code}"),
            ApiAnswer.Unreachable unreachable => unreachable.Why,
            ApiAnswer.TimedOut silent => silent.Why,
            _ => throw new System.Diagnostics.UnreachableException(),
        };
}
