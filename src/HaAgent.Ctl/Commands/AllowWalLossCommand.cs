using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;

namespace HaAgent.Ctl.Commands;

/// <summary><c>allow-wal-loss</c>: ends the wait of a repair for WAL that cannot be saved.</summary>
internal sealed class AllowWalLossCommand : CtlCommand
{
    public override CommandSpec Spec { get; } =
        new(
            "allow-wal-loss",
            "Let a rewind or reinit discard WAL that cannot be saved.",
            [CommonOptions.OptionalCluster, CommonOptions.MemberName],
            [CommonOptions.Force, CommonOptions.Reason, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.MemberManagement,
            Details =
            [
                "For ten minutes, the member does not wait for unarchived or diverged WAL that it cannot save. "
                    + "Commits that the leader lacks are then gone. The archive may have a gap, so take a new base backup.",
            ],
            Examples = [new CommandExample("allow-wal-loss demo node2", "Let node2 rejoin without saving its WAL.")],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context)
    {
        var name = args.GetFirst(CommonOptions.MemberName)!; // the parser requires this argument
        var member = MemberSelection.FindMatching(await context.Dcs.ReadAsync(), role: null, name).FirstOrDefault()
            ?? throw new CtlException($"{name} is not a member of cluster {context.ClusterName}");
        await context.ConfirmAsync(
            $"Lost WAL can mean lost commits, or a gap in the archive. Let {name} discard the WAL that it cannot save?",
            "Aborted allow-wal-loss"
        );
        var report = new ActionReport(context);
        report.Print(member, "allow-wal-loss", await context.Api.SendAsync(HttpMethod.Post, member, "allow-wal-loss"));
        report.Finish();
    }
}
