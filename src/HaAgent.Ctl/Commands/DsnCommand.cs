using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Diagnostics.Members;

namespace HaAgent.Ctl.Commands;

/// <summary><c>dsn</c>: prints the connection string of a member.</summary>
internal sealed class DsnCommand : CtlCommand
{
    public override CommandSpec Spec { get; } =
        new(
            "dsn",
            "Print the connection string of a member (default: the leader).",
            [CommonOptions.OptionalCluster],
            [CommonOptions.Role, CommonOptions.Member, CommonOptions.Group, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.Inspection,
            Details =
            [
                "The host and port come from the member's key in the DCS; the command does not connect to PostgreSQL. "
                    + "With --role any, the first member is used.",
            ],
            Examples =
            [
                new CommandExample("psql \"$(haagentctl dsn demo) user=postgres\"", "Connect to the current leader."),
            ],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context)
    {
        var (role, member) = MemberSelection.GetRoleOrMember(args);
        var cluster = await context.Dcs.ReadAsync();
        var address = MemberSelection
            .FindMatching(cluster, role ?? "leader", member)
            .Select(MemberAddress.From)
            .FirstOrDefault()
            ?? throw new CtlException("Can not find a suitable member");
        context.Terminal.WriteLine($"host={address.Host} port={address.Port}");
    }
}
