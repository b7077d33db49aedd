using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Core.Cluster;
using HaAgent.Core.Settings;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Editing;
using HaAgent.Ctl.Members;
using HaAgent.Ctl.Rest;
using HaAgent.Ctl.Store;

namespace HaAgent.Ctl.Commands;

/// <summary>A cluster becomes a standby of another one, or independent of it (cli.md 7.15).</summary>
/// <param name="verb"><c>demote</c> or <c>promote</c>.</param>
/// <param name="targetRole">What the leader then is.</param>
internal sealed class ClusterRoleChange(CtlContext ctl, string verb, string targetRole)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private bool IsDemotion => targetRole == "standby_leader";

    private string Noun => verb[..^1] + "ion";

    /// <param name="standby">The new <c>standby_cluster</c>; null: none.</param>
    /// <exception cref="CtlException">It cannot be done, or the operator said no.</exception>
    public async Task RunAsync(ParsedArguments args, JsonObject? standby, CancellationToken stop)
    {
        var name = ctl.ClusterOrScope(args.One(CommonOptions.OptionalCluster));
        await using var store = ctl.Open(name);
        var cluster = await store.ReadAsync(stop);
        var leader = cluster.LeaderMember ?? throw new CtlException($"Cluster has no leader, {Noun} is not possible");
        if (leader.Role == targetRole)
        {
            throw new CtlException("Cluster is already in the required state");
        }

        if (ClusterConfig.Of(cluster).IsPaused)
        {
            throw new CtlException(
                $"Maintenance mode is on, and no member changes its role in it. End it first: {ctl.Program} resume"
            );
        }

        ctl.Terminal.Line("Current cluster topology");
        ctl.Terminal.Out.Write(MemberTable.Render(cluster, name));
        if (
            !args.Has(CommonOptions.Force)
            && !await ctl.Prompts.ConfirmAsync($"Are you sure you want to {verb} {name} cluster?", stop)
        )
        {
            throw new CtlException($"Aborted cluster {Noun}");
        }

        // After the prompt, which may have been open for a long time.
        if (!IsDemotion && !args.Has(PromoteClusterCommand.AcceptDataLoss))
        {
            await PromotionLossCheck.RequireNoLossAsync(ctl, store, leader, stop);
        }

        await SendAsync(store, leader, name, standby, stop);
        await AwaitAsync(store, leader, stop);
        ctl.Terminal.Out.Write(MemberTable.Render(await store.ReadAsync(stop), name));
    }

    private async Task SendAsync(
        IClusterStore store,
        Member leader,
        string name,
        JsonObject? standby,
        CancellationToken stop
    )
    {
        var body = new JsonObject { ["standby_cluster"] = standby };
        var answer = await ctl.Api.SendAsync(HttpMethod.Patch, leader, "config", body, MemberApi.Promptly, stop);
        var refusal = answer switch
        {
            ApiAnswer.Answered { Code: 200 } => null,
            ApiAnswer.Answered denied when IsFromUnprotectedApi(denied) => await WriteToDcsAsync(store, body, stop),
            ApiAnswer.Answered(var code, var text) => string.Create(
                CultureInfo.InvariantCulture,
                $"status code={code}, ({text})"
            ),
            ApiAnswer.Unreachable(var why) => why,
            ApiAnswer.Silent silent => $"{silent.Why}: see show-config",
            _ => throw new System.Diagnostics.UnreachableException(),
        };
        if (refusal is not null)
        {
            throw new CtlException($"Failed to {verb} {name} cluster: {refusal}");
        }
    }

    /// <summary>Any other refusal is deliberate, such as that of an allowlist, and is not bypassed.</summary>
    private static bool IsFromUnprotectedApi(ApiAnswer.Answered answer) =>
        answer.Code == 403 && answer.Body.Contains(CommandPolicy.AllowUnauthenticatedKey, StringComparison.Ordinal);

    /// <summary>Applies the patch as <c>edit-config</c> would.</summary>
    /// <returns>Why it was not written; null if it was.</returns>
    private async Task<string?> WriteToDcsAsync(IClusterStore store, JsonObject patch, CancellationToken stop)
    {
        var cluster = await store.ReadAsync(stop);
        if (cluster.Config is not { } stored || DynamicDocument.Parse(stored.Json) is not { } before)
        {
            return "the config key is missing or unreadable";
        }

        var after = before.DeepClone().AsObject();
        MergePatch.Apply(after, patch);
        await ChangeValidator.ValidateAsync(ctl, cluster, before, after, stop);
        return await store.WriteConfigAsync(JsonText.Compact(after), stored.Version, stop) switch
        {
            WriteOutcome.Written => null,
            WriteOutcome.Refused => "the configuration was changed concurrently: try again",
            WriteOutcome.Denied => "the DCS is out of space, or its user may not write the config key",
            _ => "the DCS did not confirm the change: see show-config",
        };
    }

    private async Task AwaitAsync(IClusterStore store, Member before, CancellationToken stop)
    {
        while (true)
        {
            await Task.Delay(PollInterval, ctl.Clock, stop);
            var cluster = await store.ReadAsync(stop);
            var leader = cluster.LeaderMember;
            var previous = cluster.Find(before.Name);
            if (
                leader is { IsRunning: true }
                && leader.Role == targetRole
                && (!IsDemotion || previous is { IsRunning: true })
            )
            {
                ctl.Terminal.Line($"{ctl.Timestamp()} cluster is successfully {verb}d");
                return;
            }

            ctl.Terminal.Line(
                $"{ctl.Timestamp()} {Progress(leader, IsDemotion && leader?.Name != before.Name ? previous : null)}"
            );
            await ctl.Terminal.Out.FlushAsync(stop);
        }
    }

    private static string Progress(Member? leader, Member? previous)
    {
        var role = leader?.Role is { Length: > 0 } known ? known : "None";
        var progress =
            $"cluster is unlocked: {leader is null}, leader role: {role}, leader state: {leader?.State ?? "None"}";
        return previous is null ? progress : $"{progress}, previous leader state: '{previous.State}'";
    }
}
