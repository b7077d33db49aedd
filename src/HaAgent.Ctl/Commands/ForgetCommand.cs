using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Operations;

namespace HaAgent.Ctl.Commands;

/// <summary><c>forget</c>: completes the removal of a member whose agent is stopped.</summary>
internal sealed class ForgetCommand : CtlCommand
{
    public override CommandSpec Spec { get; } =
        new(
            "forget",
            "Release the replication slots of a member that was removed.",
            [CommonOptions.OptionalCluster, CommonOptions.MemberName],
            OperationStarter.Options
        )
        {
            Topic = CommandTopic.MemberManagement,
            Details = ["In failsafe mode without a leader, the command removes the member from /failsafe instead."],
            Examples = [new CommandExample("forget node2", "Stop retaining WAL for node2, whose host is gone.")],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context)
    {
        var cluster = await context.Dcs.ReadAsync();
        var name = args.GetFirst(CommonOptions.MemberName)!; // the parser requires this argument

        if (cluster.Leader is not null || !UsesFailsafe(cluster))
        {
            await OperationStarter.StartAsync(args, context, new(OperationKind.Forget, name));
            return;
        }

        await RemoveFromFailsafeAsync(args, context, cluster, name);
    }

    private static bool UsesFailsafe(ClusterState cluster)
    {
        if (cluster.Failsafe is not null)
        {
            return !cluster.Failsafe.IsEmpty;
        }

        // If the key is missing or unreadable, it can still keep the members from leading.
        var settings = ClusterConfig.From(cluster).Settings;
        return settings is not null && settings.IsFailsafeConfigured;
    }

    /// <summary>
    /// Allows an election that <c>/failsafe</c> prevents. The command writes the key itself, because there is no leader
    /// that could.
    /// </summary>
    private static async Task RemoveFromFailsafeAsync(
        ParsedArguments args,
        CtlContext context,
        ClusterState cluster,
        string name
    )
    {
        // Accept only a listed name. Otherwise a misspelled one could empty the list.
        var absent = cluster.GetAbsentFailsafeMembers().ToList();
        var allowed = absent.Count > 0 ? absent : cluster.Failsafe?.Keys;
        if (allowed is not null && !allowed.Contains(name))
        {
            throw new CtlException($"Without a leader, only these can be forgotten: {string.Join(", ", allowed)}.");
        }

        absent.Remove(name);
        await CheckNoPrimaryRespondsAsync(context, cluster);
        context.Terminal.WriteLine($"Warning: If {name} still runs as a primary, this can create a second primary.");
        if (args.Has(DryRunReport.Option))
        {
            return;
        }

        // Any absent member may be the previous leader, so the list must stay in force until each one has been named.
        await context.ConfirmAsync($"Is PostgreSQL on {name} certainly stopped?", "Nothing was changed.");
        var remaining = FailsafeRecord.Write(absent.Count > 0 ? cluster.Failsafe!.Remove(name) : []);
        await context.Dcs.WriteOrFailAsync(DcsRecord.Failsafe, remaining, cluster.FailsafeVersion, "the change");
        context.Terminal.WriteLine(
            absent.Count > 0
                ? $"Success: /failsafe still lists these absent members: {string.Join(", ", absent)}"
                : "Success: /failsafe no longer restricts the election"
        );
    }

    /// <summary>
    /// Fails if a member still runs as a primary. In failsafe mode it can do so without the leader lock, and an
    /// election would then create a second primary.
    /// </summary>
    private static async Task CheckNoPrimaryRespondsAsync(CtlContext context, ClusterState cluster)
    {
        // A primary can fail its health check, for example during a pause, so ask for its role.
        var listed = cluster.Failsafe?.Select(entry => new Member { Name = new(entry.Key), ApiUrl = entry.Value });
        var members = cluster.Members.Concat(listed ?? []);
        var reports = await Task.WhenAll(members.Select(member => MemberSurvey.FetchAsync(context, member)));
        if (Array.Find(reports, report => report is { Role: "primary" or "master", State: "running" }) is { } primary)
        {
            throw new CtlException($"{primary.Name} is still the primary. Stop it, or restore its access to the DCS.");
        }
    }
}
