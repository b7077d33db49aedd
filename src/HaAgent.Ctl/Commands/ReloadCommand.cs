using System.Globalization;
using HaAgent.Core.Cluster;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Members;
using HaAgent.Ctl.Rest;

namespace HaAgent.Ctl.Commands;

/// <summary><c>reload</c>: makes members reload their local configuration.</summary>
internal sealed class ReloadCommand : CtlCommand
{
    public override CommandSpec Spec { get; } =
        new(
            "reload",
            "Reload the local configuration of members.",
            [CommonOptions.Cluster, CommonOptions.Members],
            [CommonOptions.Group, CommonOptions.Role, CommonOptions.Force, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.Servers,
            Details =
            [
                "Each member rereads its configuration file within loop_wait seconds. The list command then shows "
                    + "any changes that require a restart of PostgreSQL.",
            ],
            Examples = [new CommandExample("reload batman n1", "Reload only n1.")],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context, CancellationToken cancellationToken)
    {
        var name = args.One(CommonOptions.Cluster)!; // the parser requires this argument
        await using var dcs = context.Open(name);
        var cluster = await dcs.ReadAsync(cancellationToken);
        var members = MemberSelection.Choose(context, cluster, name, MembersAsked.By(args));
        if (!args.Has(CommonOptions.Force))
        {
            await MemberSelection.ConfirmAsync(context, "reload", members, cancellationToken);
        }

        var within = ClusterConfig.Of(cluster).LoopWaitSeconds;
        var report = new ActionReport(context);
        foreach (var member in members)
        {
            var answer = await context.Api.SendAsync(
                HttpMethod.Post,
                member,
                "reload",
                body: null,
                MemberApi.Promptly,
                cancellationToken
            );
            report.Tell(member, "reload", answer, Meaning(member, answer, within));
        }

        report.End();
    }

    private static string? Meaning(Member member, ApiAnswer answer, int within) =>
        answer switch
        {
            ApiAnswer.Responded { Code: 202 } => string.Create(
                CultureInfo.InvariantCulture,
                $"Reload request received for member {member.Name} and will be processed within {within} seconds"
            ),
            ApiAnswer.Responded { Code: 200 } => $"No changes to apply on member {member.Name}",
            _ => null,
        };
}
