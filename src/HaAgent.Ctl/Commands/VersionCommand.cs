using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Commands;

/// <summary><c>version</c>: prints the version of this program and, if a cluster is named, of its members.</summary>
internal sealed class VersionCommand : CtlCommand
{
    public override CommandSpec Spec { get; } =
        new(
            "version",
            "Print the version of this program or of members.",
            [CommonOptions.OptionalCluster, CommonOptions.Members],
            [CommonOptions.Group, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.Inspection,
            Details = ["Without any name, the command reads no configuration and contacts no member."],
            Examples = [new CommandExample("version demo", "Show the agent and PostgreSQL versions of each member.")],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context)
    {
        // Scripts that call patronictl expect a version number of Patroni.
        context.Terminal.WriteLine(
            context.IsPatronictl
                ? $"patronictl version {ProductVersion.Patroni}"
                : $"haagentctl version {ProductVersion.Current}"
        );
        if (args.GetFirst(CommonOptions.OptionalCluster) is null)
        {
            return;
        }

        context.Terminal.WriteLine("");
        var (cluster, memberNames) = await NameResolver.SelectClusterAsync(context, args);
        foreach (var member in cluster.Members)
        {
            var isSelected = memberNames.Length == 0 || memberNames.Contains(member.Name.Value);
            if (member.ApiUrl is not null && isSelected)
            {
                var version = await GetMemberVersionAsync(context, member);
                context.Terminal.WriteLine($"{member.Name}: {PrintableText.Escape(version)}");
            }
        }
    }

    private static async Task<string> GetMemberVersionAsync(CtlContext context, Member member)
    {
        var response = await context.Api.SendAsync(HttpMethod.Get, member, "patroni");
        var status = MemberReport.Parse(NodeName.None, response.Text);
        if (status.Document.GetText("patroni", "version") is not { } version)
        {
            context.MarkFailed();
            return response.Status is null
                ? $"failed to get version: {response.Text}"
                : $"failed to get version: not a status document: {response.Text}";
        }

        // HaAgent's version is last, so that Patroni's fields keep their positions for scripts.
        var agent = context.IsPatronictl ? null : status.Document.GetText("haagent", "version");
        return $"Patroni {version}"
            + (status.ServerVersion is { } server ? $" PostgreSQL {server}" : "")
            + (agent is not null ? $" (HaAgent {agent})" : "");
    }
}
