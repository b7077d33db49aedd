using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.DcsAccess;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Rest;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Ctl.Commands;

/// <summary><c>version</c>: prints the version of this program and, if a cluster is named, of its members.</summary>
internal sealed class VersionCommand : CtlCommand
{
    private static readonly ArgumentSpec Cluster = new("CLUSTER_NAME", ArgumentArity.OneOrNone);

    public override CommandSpec Spec { get; } =
        new(
            "version",
            "Print the version of this program or of members.",
            [Cluster, CommonOptions.Members],
            [CommonOptions.Group, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.Inspection,
            Details = ["Without a cluster name, the command reads no configuration and contacts no member."],
            Examples = [new CommandExample("version batman", "Show the agent and PostgreSQL versions of each member.")],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context, CancellationToken cancellationToken)
    {
        context.Terminal.WriteLine(
            context.ProgramName == "patronictl"
                ? $"patronictl version {ProductVersion.Patroni}"
                : $"haagentctl version {ProductVersion.Current}"
        );
        if (args.GetFirst(Cluster) is not { } name)
        {
            return;
        }

        context.Terminal.WriteLine("");
        await using var dcs = context.OpenDcs(name);
        var cluster = await dcs.ReadAsync(cancellationToken);
        var memberNames = args.GetAll(CommonOptions.Members);
        foreach (var member in cluster.Members)
        {
            if (member.ApiUrl is not null && (memberNames.Length == 0 || memberNames.Contains(member.Name.Value)))
            {
                var version = await GetMemberVersionAsync(context, member, cancellationToken);
                context.Terminal.WriteLine($"{member.Name}: {PrintableText.Escape(version)}");
            }
        }
    }

    private static async Task<string> GetMemberVersionAsync(
        CtlContext context,
        Member member,
        CancellationToken cancellationToken
    )
    {
        var response = await context.Api.SendAsync(
            HttpMethod.Get,
            member,
            "patroni",
            body: null,
            MemberApi.DefaultTimeout,
            cancellationToken
        );
        return response switch
        {
            MemberApiResult.Responded(_, var body) => ParseVersions(body)
                ?? $"failed to get version: not a status document: {body}",
            MemberApiResult.Unreachable(var reason) => $"failed to get version: {reason}",
            MemberApiResult.NoResponse(var reason) => $"failed to get version: {reason}",
            _ => throw new System.Diagnostics.UnreachableException(),
        };
    }

    private static string? ParseVersions(string body)
    {
        var status = LenientJson.ParseObject(body);
        if (status["patroni"] is not JsonObject agent || ValueParsers.GetText(agent["version"]) is not { } version)
        {
            return null;
        }

        var versions = ValueParsers.ParseInteger(status["server_version"]) is { } server
            ? $"Patroni {version} PostgreSQL {FormatPostgresVersion(server)}"
            : $"Patroni {version}";

        // HaAgent's version is last, so that Patroni's fields keep their positions for scripts.
        return ValueParsers.GetText((status["haagent"] as JsonObject)?["version"]) is { } haAgentVersion
            ? $"{versions} (HaAgent {haAgentVersion})"
            : versions;
    }

    /// <summary>Formats a <c>server_version_num</c>: 160004 is 16.4, and 90624 is 9.6.24.</summary>
    private static string FormatPostgresVersion(long number) =>
        number >= 100000
            ? string.Create(CultureInfo.InvariantCulture, $"{number / 10000}.{number % 10000}")
            : string.Create(CultureInfo.InvariantCulture, $"{number / 10000}.{number / 100 % 100}.{number % 100}");
}
