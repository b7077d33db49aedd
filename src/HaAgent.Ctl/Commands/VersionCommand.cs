using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Core.Cluster;
using HaAgent.Core.Settings;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Rest;
using HaAgent.Ctl.Store;

namespace HaAgent.Ctl.Commands;

/// <summary><c>version</c>: prints the version of this program and, if a cluster is named, of its members.</summary>
internal sealed class VersionCommand : CtlCommand
{
    private static readonly ArgumentSpec Cluster = new("CLUSTER_NAME", ArgumentCount.OneOrNone);

    public override CommandSpec Spec { get; } =
        new(
            "version",
            "Print the version of this program or of members.",
            [Cluster, CommonOptions.Members],
            [CommonOptions.Group, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.Look,
            Details = ["Without a cluster name, the command reads no configuration and contacts no member."],
            Examples = [new CommandExample("version batman", "Show the agent and PostgreSQL versions of each member.")],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context, CancellationToken cancellationToken)
    {
        context.Terminal.Line(
            context.Program == "patronictl"
                ? $"patronictl version {ProductVersion.Compatibility}"
                : $"haagentctl version {ProductVersion.Own}"
        );
        if (args.One(Cluster) is not { } name)
        {
            return;
        }

        context.Terminal.Line("");
        await using var dcs = context.Open(name);
        var cluster = await dcs.ReadAsync(cancellationToken);
        var wanted = args.All(CommonOptions.Members);
        foreach (var member in cluster.Members)
        {
            if (member.ApiUrl is not null && (wanted.Length == 0 || wanted.Contains(member.Name.Value)))
            {
                var version = await OfMemberAsync(context, member, cancellationToken);
                context.Terminal.Line($"{member.Name}: {PrintableText.Escape(version)}");
            }
        }
    }

    private static async Task<string> OfMemberAsync(
        CtlContext context,
        Member member,
        CancellationToken cancellationToken
    )
    {
        var answer = await context.Api.SendAsync(
            HttpMethod.Get,
            member,
            "patroni",
            body: null,
            MemberApi.Promptly,
            cancellationToken
        );
        return answer switch
        {
            ApiAnswer.Responded(_, var body) => FromStatus(body)
                ?? $"failed to get version: not a status document: {body}",
            ApiAnswer.Unreachable(var why) => $"failed to get version: {why}",
            ApiAnswer.TimedOut silent => $"failed to get version: {silent.Why}",
            _ => throw new System.Diagnostics.UnreachableException(),
        };
    }

    private static string? FromStatus(string body)
    {
        var status = StoredJson.Object(body);
        if (status["patroni"] is not JsonObject agent || ValueParsers.Text(agent["version"]) is not { } version)
        {
            return null;
        }

        return ValueParsers.Integer(status["server_version"]) is { } server
            ? $"Patroni {version} PostgreSQL {PostgresVersion(server)}"
            : $"Patroni {version}";
    }

    /// <summary>Formats a <c>server_version_num</c>: 160004 is 16.4, and 90624 is 9.6.24.</summary>
    private static string PostgresVersion(long number) =>
        number >= 100000
            ? string.Create(CultureInfo.InvariantCulture, $"{number / 10000}.{number % 10000}")
            : string.Create(CultureInfo.InvariantCulture, $"{number / 10000}.{number / 100 % 100}.{number % 100}");
}
