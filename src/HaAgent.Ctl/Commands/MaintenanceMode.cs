using System.Text.Json.Nodes;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.DcsAccess;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Events;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Diagnostics.Events;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Platform.Http;

namespace HaAgent.Ctl.Commands;

/// <summary>Implements <c>pause</c> and <c>resume</c>, which turn maintenance mode on and off.</summary>
internal static class MaintenanceMode
{
    public static readonly OptionSpec Wait = new(
        ["--wait"],
        OptionKind.Flag,
        "Wait until all members have applied the change."
    );

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    /// <summary>Three times the default <c>ttl</c>. The actual value is unknown without <c>/config</c>.</summary>
    private static readonly TimeSpan ConfigRestoreTimeout = TimeSpan.FromSeconds(90);

    /// <summary>Sets or removes the <c>pause</c> setting through the REST API of a member.</summary>
    /// <exception cref="CtlException">The cluster is already in that mode, or no member is reachable.</exception>
    public static async Task SetAsync(CtlContext context, ParsedArguments args, bool pause)
    {
        var cluster = await ReadWithConfigAsync(context);
        var config = ClusterConfig.From(cluster);

        // As in patronictl, it is an error if nothing would change. A script then does not go on to end another
        // operator's pause. If the setting is invalid, the request is always sent, because it corrects the value.
        if (!config.HasInvalidPause && config.Modes.IsPaused == pause)
        {
            throw new CtlException(pause ? "Cluster is already paused" : "Cluster is not paused");
        }

        var response = await SendAsync(context, cluster, pause);
        if (response.Status != 200)
        {
            context.Terminal.WriteLine($"Failed: {GetCommandName(pause)} cluster management {response.Describe()}");
            context.MarkFailed();
        }
        else if (args.Has(Wait))
        {
            await WaitForMembersAsync(context, cluster, pause);
        }
        else
        {
            ReportSuccess(context, pause);
            WarnOfAbsentLeader(context, cluster, pause);
        }
    }

    /// <summary>Reads the cluster. If the DCS has lost a pause, waits until the members have restored it.</summary>
    private static async Task<ClusterState> ReadWithConfigAsync(CtlContext context)
    {
        for (var waited = TimeSpan.Zero; waited < ConfigRestoreTimeout; waited += PollInterval)
        {
            var cluster = await context.Dcs.ReadAsync();
            if (cluster.Config is not null || !cluster.Members.Any(member => member.Pause))
            {
                return cluster;
            }

            if (waited == TimeSpan.Zero)
            {
                context.Log.Hint(
                    "The DCS has lost the configuration. Waiting about one ttl for the paused members to restore it"
                );
            }

            await context.SleepAsync(PollInterval);
        }

        throw new CtlException(
            "The paused members have not restored the configuration yet. See their logs, and try again."
        );
    }

    /// <summary>
    /// Tries the members in turn until one responds, and returns its response. Any member can write the <c>pause</c>
    /// setting.
    /// </summary>
    private static async Task<MemberReply> SendAsync(CtlContext context, ClusterState cluster, bool pause)
    {
        foreach (var member in MemberSelection.LeaderFirst(cluster))
        {
            // Like patronictl, resume by removing the pause setting (null) instead of storing false.
            var body = new JsonObject { ["pause"] = JsonText.Flag(pause) };

            // Patroni keeps no event journal, so the HaAgent members must learn of the operator separately.
            if (!member.RunsHaAgent && cluster.Config is { } stored)
            {
                var after = StoredConfig.Parse(stored);
                MergePatch.Apply(after, body);
                await ChangeAnnouncement.SendAsync(context, cluster, RequestSubjects.ForConfig(after));
            }

            var response = await context.Api.SendAsync(HttpMethod.Patch, member, "config", body);
            if (response.Status is not null)
            {
                return response;
            }

            context.Log.Warning($"Member {member.Name} is not accessible: {response.Text}");
        }

        // The message uses patronictl's wording.
        throw new CtlException("Can not find accessible cluster member");
    }

    private static async Task WaitForMembersAsync(CtlContext context, ClusterState before, bool pause)
    {
        context.Terminal.WriteLine(
            $"'{GetCommandName(pause)}' request sent, waiting until it is recognized by all nodes"
        );
        await context.Terminal.Out.FlushAsync();

        // Each agent publishes its pause flag within loop_wait. A timeout is a failure, so also allow for a slow DCS.
        var config = ClusterConfig.From(before);
        var retryTimeout = (int)(config.Settings ?? HaSettings.Default).RetryTimeout.TotalSeconds;
        var timeout = config.LoopWaitSeconds + (context.IsPatronictl ? 0 : retryTimeout);
        string[] remaining = [];
        var cluster = before;
        for (var waited = TimeSpan.Zero; waited <= TimeSpan.FromSeconds(timeout); waited += GetDelay(waited))
        {
            cluster = await context.Dcs.ReadAsync();
            var lagging = cluster.Members.Where(member => member.ApiUrl is not null && member.Pause != pause);
            remaining = [.. lagging.Select(member => member.Name.Value)];
            if (!pause && !context.IsPatronictl && FindAbsentLeader(cluster) is { } absent)
            {
                remaining = [.. remaining, absent.Value];
            }

            if (remaining.Length == 0)
            {
                ReportSuccess(context, pause);
                return;
            }

            await context.SleepAsync(GetDelay(waited));
        }

        // The message uses patronictl's wording, including the grammatical error.
        context.Terminal.WriteLine(
            $"{string.Join(", ", remaining)} members didn't recognized pause state after {timeout} seconds"
        );
        WarnOfAbsentLeader(context, cluster, pause);
        context.MarkFailed();
    }

    /// <summary>The members normally apply a change within milliseconds, so the first polls follow quickly.</summary>
    private static TimeSpan GetDelay(TimeSpan waited) => waited < PollInterval ? PollInterval / 20 : PollInterval;

    /// <summary>Returns the last leader if it has applied the pause, and has lost its member key since.</summary>
    private static NodeName? FindAbsentLeader(ClusterState cluster) =>
        cluster.Status.Paused is { } leader && cluster.FindMember(leader.Name) is null ? leader.Name : null;

    private static void WarnOfAbsentLeader(CtlContext context, ClusterState cluster, bool pause)
    {
        if (!pause && FindAbsentLeader(cluster) is { } absent)
        {
            context.Log.Hint(
                $"The last leader, {absent}, has lost its lease in the pause, and may still accept writes. If no member is elected, make sure that its PostgreSQL is stopped, and run the failover command"
            );
        }
    }

    private static void ReportSuccess(CtlContext context, bool pause) =>
        context.Terminal.WriteLine($"Success: cluster management is {(pause ? "paused" : "resumed")}");

    private static string GetCommandName(bool pause) => pause ? "pause" : "resume";
}
