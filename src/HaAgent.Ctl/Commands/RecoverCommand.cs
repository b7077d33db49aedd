using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Ctl.Recovery;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Formats;
using HaAgent.Model.Operations;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Commands;

/// <summary><c>recover</c>: makes the local member writable after etcd has lost its quorum permanently.</summary>
/// <remarks>
/// The operator runs it twice. Without <c>--old-etcd</c>, it only shows the possible loss and how to replace etcd. With
/// that option, it records the old etcd in the new one, so that hosts that return are fenced, and requests a failover
/// to this member.
/// </remarks>
internal sealed class RecoverCommand : CtlCommand
{
    private static readonly OptionSpec Lost = new(
        ["--lost"],
        OptionKind.Text,
        "A host that is switched off, optionally with the client port of its etcd. Repeat it for each host.",
        "ADDRESS"
    );

    private static readonly OptionSpec OldEtcd = new(
        ["--old-etcd"],
        OptionKind.Text,
        "The cluster ID of the etcd that you have replaced. Without it, nothing is changed.",
        "ID"
    );

    public override CommandSpec Spec { get; } =
        new(
            "recover",
            "Make the only surviving member writable after etcd has lost its quorum.",
            [],
            [Lost, OldEtcd, CommonOptions.Force, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.Leadership,
            Details = ["Run this command on the surviving host, with the configuration file of its agent."],
            Examples =
            [
                new CommandExample(
                    "recover --lost 10.0.0.1 --lost 10.0.0.2",
                    "Show the possible loss and the next steps."
                ),
            ],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context)
    {
        var name = ValueParsers.GetText(context.Settings.Configuration["name"]);
        if (name is null || !Uri.TryCreate(context.Settings.FindLocalApiUrl(), UriKind.Absolute, out var api))
        {
            throw new CtlException("The configuration lacks name or restapi. Give the agent's file with -c.");
        }

        var lost = new LostHosts(context, api, args.GetAll(Lost));
        var record = SurvivorRecord.Read(context);
        var self = new Member { Name = new(name), ApiUrl = api.OriginalString };

        // Start these requests together, because each of them may have to wait for its timeout.
        var report = MemberSurvey.FetchAsync(context, self);
        var reading = TryReadAsync(context);
        var others =
            from member in record.KnownMembers
            where member.Name != self.Name
            select new Member { Name = member.Name, ApiUrl = member.ApiUrl };
        await Task.WhenAll(lost.RequireOffAsync(others), reading);
        if (args.GetText(OldEtcd) is not { } givenId)
        {
            RequireLostQuorum(await reading, record);
            PrintPossibleLoss(context, await report, record);
            PrintNextSteps(context, lost, record);
            return;
        }

        lost.RequireUnconfigured();
        var cluster = await context.Dcs.ReadAsync();
        if ((cluster.FindNewer(DcsRecord.Recovery) ?? cluster.FindNewer(DcsRecord.LastingState)) is { } newer)
        {
            throw new CtlException($"{newer.Message}.");
        }

        var oldId = CheckOldId(cluster, givenId, record);
        PrintPossibleLoss(context, await report, record);
        if (record.Dcs.ClusterId == 0)
        {
            context.Terminal.WriteLine(
                "Warning: without a node record, --old-etcd cannot be checked. If it is wrong, returning hosts are not fenced."
            );
        }

        await context.ConfirmAsync(
            "Are the lost hosts switched off, and do you accept the loss?",
            "Nothing was changed."
        );
        var recovery = RecoveryRecord.Write(new(oldId, [.. lost.EtcdAddresses]));
        await context.Dcs.WriteOrFailAsync(DcsRecord.Recovery, recovery, expected: null, "the recovery");
        await EndDrainAsync(context, record.LastingState, self.Name);
        await new SurvivorPromotion(context).MakeWritableAsync(await report);
    }

    /// <summary>Returns null if the DCS is unavailable, which is expected before etcd is replaced.</summary>
    private static async Task<ClusterState?> TryReadAsync(CtlContext context)
    {
        try
        {
            return await context.Dcs.ReadAsync();
        }
        catch (CtlException)
        {
            return null;
        }
    }

    /// <summary>Fails if the operator is about to replace an etcd that works, or that was already replaced.</summary>
    private static void RequireLostQuorum(ClusterState? cluster, NodeRecord record)
    {
        var hasQuorum =
            cluster is not null && (cluster.Leader is not null || cluster.Mark.ClusterId == record.Dcs.ClusterId);
        if (hasQuorum)
        {
            throw new CtlException("etcd has a quorum, so no recovery is needed. If there is no leader, use failover.");
        }

        var wasReplaced = record.AbandonedDcs != 0 && record.AbandonedDcs == record.Dcs.ClusterId;
        if (cluster is null && wasReplaced)
        {
            throw new CtlException("A recovery has already replaced this member's etcd. Use the new etcd.");
        }
    }

    /// <summary>
    /// Returns the value of <c>--old-etcd</c>. The agents recognize the abandoned etcd by this ID, so a mistyped one
    /// would leave returning hosts unfenced.
    /// </summary>
    private static ulong CheckOldId(ClusterState cluster, string givenId, NodeRecord record)
    {
        var oldId = QuorumRecovery.ParseId(givenId);
        if (oldId == cluster.Mark.ClusterId)
        {
            throw new CtlException(
                "etcd still has the old cluster ID, so returning hosts could not be fenced. Start it empty, with a new --initial-cluster-token."
            );
        }

        // The agent records the new ID once it leads. If the command is repeated after that, the old ID is the
        // previous one in the record.
        var expectedId = record.Dcs.ClusterId == cluster.Mark.ClusterId ? record.PreviousDcs : record.Dcs.ClusterId;
        if (expectedId != 0 && expectedId != oldId)
        {
            throw new CtlException($"--old-etcd is '{givenId}', but the cluster ID of the old etcd is {expectedId:x}.");
        }

        return oldId != 0 ? oldId : throw new CtlException($"--old-etcd is '{givenId}', which is not a cluster ID.");
    }

    private static void PrintPossibleLoss(CtlContext context, MemberReport survivor, NodeRecord record)
    {
        var terminal = context.Terminal;
        var name = survivor.Name;
        var end = survivor.Answer is { } answer
            ? new WalPosition(answer.Timeline, answer.Position)
            : record.HighestPosition;
        terminal.WriteLine(
            end.Lsn.IsKnown
                ? $"{name} has the WAL at least up to {end.Lsn} on timeline {end.Timeline}."
                : $"The WAL position of {name} is unknown."
        );
        if (survivor.Document.GetText("xlog", "replayed_timestamp") is { } time)
        {
            terminal.WriteLine($"Its last replayed commit is from {PrintableText.Excerpt(time)}.");
        }

        terminal.WriteLine(
            SurvivorRecord.WasSynchronous(record, name)
                ? $"May be lost: commits that the others made after losing contact with {name}. It has the earlier synchronous commits."
                : $"May be lost: all commits that {name} has not received, even acknowledged ones."
        );
        terminal.WriteLine("The recovery ends a pause and a drain, and turns synchronous_mode_strict off.");
    }

    private static void PrintNextSteps(CtlContext context, LostHosts lost, NodeRecord record)
    {
        var options = string.Concat(lost.EtcdAddresses.Select(address => $"--lost {address} "));
        var id = record.Dcs.ClusterId == 0 ? "ID (the cluster-id in the old etcd's log)" : $"{record.Dcs.ClusterId:x}";
        context.Terminal.WriteLine(
            $"""
            Nothing was changed. To continue:
            1. Stop the agent. Start an empty etcd with a new --initial-cluster-token, not with --force-new-cluster.
            2. List only that etcd in the agent's configuration, and start the agent.
            3. Run: {context.ProgramName} recover {options}--old-etcd {id}
            """
        );
    }

    /// <summary>A drained member does not lead, and no other member is left that could.</summary>
    private static async Task EndDrainAsync(CtlContext context, LastingState state, NodeName name)
    {
        if (state.IsDrained(name))
        {
            var next = state.WithNextRevision(context.Clock.GetUtcNow()) with { Drained = [], Hold = null };
            await context.Dcs.WriteOrFailAsync(DcsRecord.LastingState, next.ToJson(), expected: null, "the change");
        }
    }
}
