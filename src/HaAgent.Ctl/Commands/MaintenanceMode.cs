using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Core.Cluster;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Members;
using HaAgent.Ctl.Rest;
using HaAgent.Ctl.Store;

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

    public static async Task SwitchAsync(
        CtlContext context,
        ParsedArguments args,
        bool pause,
        CancellationToken cancellationToken
    )
    {
        var name = context.ClusterOrScope(args.One(CommonOptions.OptionalCluster));
        await using var dcs = context.Open(name);
        var cluster = await dcs.ReadAsync(cancellationToken);
        if (ClusterConfig.Of(cluster) is { HasInvalidPause: false } config && config.IsPaused == pause)
        {
            throw new CtlException(pause ? "Cluster is already paused" : "Cluster is not paused");
        }

        var answer = await SendAsync(context, cluster, pause, cancellationToken);
        if (answer.Code != 200)
        {
            context.Terminal.Line(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"Failed: {Verb(pause)} cluster management status code={answer.Code}, ({answer.Body})"
                )
            );
        }
        else if (args.Has(Wait))
        {
            await AwaitAsync(context, dcs, cluster, pause, cancellationToken);
        }
        else
        {
            ReportSuccess(context, pause);
        }
    }

    /// <summary>Sends the change to the first member that responds. Any member can write the setting.</summary>
    private static async Task<ApiAnswer.Responded> SendAsync(
        CtlContext context,
        ClusterState cluster,
        bool pause,
        CancellationToken cancellationToken
    )
    {
        foreach (var member in MemberSelection.LeaderFirst(cluster))
        {
            // Patroni resumes by removing the key, not by storing false.
            var body = new JsonObject { ["pause"] = pause ? JsonValue.Create(true) : null };
            var answer = await context.Api.SendAsync(
                HttpMethod.Patch,
                member,
                "config",
                body,
                MemberApi.Promptly,
                cancellationToken
            );
            switch (answer)
            {
                case ApiAnswer.Responded answered:
                    return answered;
                case ApiAnswer.Unreachable(var why):
                    context.Log.Warning($"Member {member.Name} is not accessible: {why}");
                    break;
                case ApiAnswer.TimedOut silent:
                    context.Log.Warning($"Member {member.Name} is not accessible: {silent.Why}");
                    break;
            }
        }

        throw new CtlException("Can not find accessible cluster member");
    }

    private static async Task AwaitAsync(
        CtlContext context,
        IClusterStore dcs,
        ClusterState before,
        bool pause,
        CancellationToken cancellationToken
    )
    {
        context.Terminal.Line($"'{Verb(pause)}' request sent, waiting until it is recognized by all nodes");
        await context.Terminal.Out.FlushAsync(cancellationToken);

        // Each agent publishes the flag within loop_wait. Allow one more second for the last write.
        var loopWait = ClusterConfig.Of(before).LoopWaitSeconds;
        string[] remaining = [];
        for (var second = 0; second <= loopWait; second++)
        {
            var cluster = await dcs.ReadAsync(cancellationToken);
            remaining =
            [
                .. cluster
                    .Members.Where(member => member.ApiUrl is not null && member.Pause != pause)
                    .Select(member => member.Name.Value),
            ];
            if (remaining.Length == 0)
            {
                ReportSuccess(context, pause);
                return;
            }

            await Task.Delay(PollInterval, context.Clock, cancellationToken);
        }

        context.Terminal.Line(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{string.Join(", ", remaining)} members didn't recognized pause state after {loopWait} seconds"
            )
        );
    }

    private static void ReportSuccess(CtlContext context, bool pause) =>
        context.Terminal.Line($"Success: cluster management is {(pause ? "paused" : "resumed")}");

    private static string Verb(bool pause) => pause ? "pause" : "resume";
}
