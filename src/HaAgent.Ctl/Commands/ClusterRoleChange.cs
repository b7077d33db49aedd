using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.DcsAccess;
using HaAgent.Ctl.Editing;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Platform.Http;

namespace HaAgent.Ctl.Commands;

/// <summary>
/// Implements <c>demote-cluster</c> and <c>promote-cluster</c>, which turn a cluster into a standby cluster and back.
/// </summary>
/// <param name="targetRole">The leader's role after the change: standby leader or primary.</param>
internal sealed class ClusterRoleChange(CtlContext context, PostgresRole targetRole)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private bool IsDemotion => targetRole == PostgresRole.StandbyLeader;

    private string Verb => IsDemotion ? "demote" : "promote";

    private string Noun => IsDemotion ? "demotion" : "promotion";

    /// <summary>Asks for confirmation, changes the configuration and waits until the leader has its new role.</summary>
    /// <param name="standby">The new <c>standby_cluster</c> section, or null to remove it.</param>
    /// <exception cref="CtlException">The change is not possible, or the operator declined it.</exception>
    public async Task RunAsync(ParsedArguments args, JsonObject? standby)
    {
        var cluster = await context.Dcs.ReadAsync();
        var leader = cluster.LeaderMember ?? throw new CtlException($"Cluster has no leader, {Noun} is not possible");
        if (leader.Role == targetRole)
        {
            throw new CtlException("Cluster is already in the required state");
        }

        // Paused agents do not promote or demote automatically, so the wait for the new role might never end.
        if (ClusterConfig.From(cluster).Modes.IsPaused)
        {
            throw new CtlException(
                $"Cannot change the cluster's role in maintenance mode. Run \"{context.ProgramName} resume\" first."
            );
        }

        context.Terminal.WriteLine("Current cluster topology");
        MemberTable.Print(context, cluster);
        if (!IsDemotion)
        {
            WarnIfCommitsWouldBlock(cluster);
        }

        await context.ConfirmAsync(
            $"Are you sure you want to {Verb} {context.ClusterName} cluster?",
            $"Aborted cluster {Noun}"
        );

        // Check for missing commits after the prompt, so that the result cannot become stale while the operator
        // decides.
        if (!IsDemotion && !args.Has(PromoteClusterCommand.AcceptDataLoss))
        {
            await PromotionLossCheck.RequireNoLossAsync(context, leader);
        }

        await PatchConfigAsync(leader, standby);
        await WaitForTargetRoleAsync(leader);
        MemberTable.Print(context, await context.Dcs.ReadAsync());
    }

    /// <summary>In strict synchronous mode, the new primary cannot commit without a synchronous standby.</summary>
    private void WarnIfCommitsWouldBlock(ClusterState cluster)
    {
        if (cluster.Config is null)
        {
            return;
        }

        var config = StoredConfig.Parse(cluster.Config);
        if (StrictModeCheck.FindProblem(context.ClusterName, cluster, config) is { } problem)
        {
            context.Terminal.WriteLine($"Warning: {problem}.");
        }
    }

    private async Task PatchConfigAsync(Member leader, JsonObject? standby)
    {
        var body = new JsonObject { ["standby_cluster"] = standby };
        var response = await context.Api.SendAsync(HttpMethod.Patch, leader, "config", body);
        if (response.Status == 200)
        {
            return;
        }

        if (IsRefusalByUnprotectedApi(response))
        {
            if (await ConfigPatch.WriteAsync(context, await context.Dcs.ReadAsync(), body) is { } error)
            {
                throw CreateFailure($"{error}");
            }

            return;
        }

        // A member that has received the request may have applied it, even though its response was lost.
        var isResultUnknown = response.Status is null && !response.IsUnsent;
        throw CreateFailure(
            isResultUnknown
                ? $"{response.Text.TrimEnd('.')}. Run show-config to check the result."
                : response.Describe()
        );
    }

    private CtlException CreateFailure(string error) => new($"Failed to {Verb} {context.ClusterName} cluster: {error}");

    /// <summary>
    /// Returns whether the member refused the change because its REST API is not protected by authentication.
    /// </summary>
    /// <remarks>
    /// Such an API rejects settings that can run commands, so the caller writes to the DCS instead. Other refusals,
    /// such as by an allowlist, are deliberate and must not be bypassed through the DCS.
    /// </remarks>
    private static bool IsRefusalByUnprotectedApi(MemberReply response) =>
        response.Status == 403
        && response.Text.Contains(CommandPolicy.RefusalAdvice, StringComparison.OrdinalIgnoreCase);

    /// <summary>Polls the DCS and prints the progress. As in <c>patronictl</c>, there is no timeout.</summary>
    private async Task WaitForTargetRoleAsync(Member originalLeader)
    {
        while (true)
        {
            await context.SleepAsync(PollInterval);
            var cluster = await context.Dcs.ReadAsync();
            var leader = cluster.LeaderMember;
            var originalLeaderNow = cluster.FindMember(originalLeader.Name);
            var hasNewRole = leader is not null && leader.IsRunning && leader.Role == targetRole;

            // A demotion stops the primary, and another member may take the lock meanwhile. Like patronictl, also wait
            // until the former primary runs again.
            var isFormerPrimaryRunning = originalLeaderNow is not null && originalLeaderNow.IsRunning;
            var awaitsFormerPrimary = IsDemotion && !isFormerPrimaryRunning;
            if (hasNewRole && !awaitsFormerPrimary)
            {
                context.Terminal.WriteLine($"{context.FormatCurrentTime()} cluster is successfully {Verb}d");
                return;
            }

            var replacedLeader = IsDemotion && leader?.Name != originalLeader.Name ? originalLeaderNow : null;
            context.Terminal.WriteLine($"{context.FormatCurrentTime()} {DescribeProgress(leader, replacedLeader)}");
        }
    }

    private static string DescribeProgress(Member? leader, Member? replacedLeader)
    {
        // The message uses patronictl's wording. "Unlocked" means that the cluster has no leader.
        var role = leader?.Role is { } known ? WireFormat.RoleText(known) : leader?.RoleText ?? "None";
        var progress =
            $"cluster is unlocked: {leader is null}, leader role: {role}, leader state: {leader?.StateText ?? "None"}";
        return replacedLeader is null ? progress : $"{progress}, previous leader state: '{replacedLeader.StateText}'";
    }
}
