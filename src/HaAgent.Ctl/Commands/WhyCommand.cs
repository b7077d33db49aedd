using System.Text.Json;
using HaAgent.Configuration.Yaml;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Ctl.Output;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;

namespace HaAgent.Ctl.Commands;

/// <summary><c>why</c>: explains what each member is doing, and who would be promoted.</summary>
internal sealed class WhyCommand : CtlCommand
{
    private static readonly OptionSpec Format = CommonOptions.Format with
    {
        Choices = ["pretty", "json", "yaml", "yml"],
    };

    public override CommandSpec Spec { get; } =
        new(
            "why",
            "Explain what each member is doing, and who would be promoted.",
            [CommonOptions.OptionalCluster, CommonOptions.Members],
            [Format, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.Inspection,
            Details =
            [
                "Shows the rule behind each member's last decision, the member that would be promoted if the leader's "
                    + "host failed now, and the WAL that would be lost. For every other member, it shows each failed "
                    + "condition with its actual value and its limit.",
                "If the DCS is unavailable, the command shows what the agents report, and its exit status is 1.",
            ],
            Examples =
            [
                new CommandExample("why", "Explain the cluster named in the configuration file."),
                new CommandExample("why node3", "Show why node3 would or would not be promoted."),
                new CommandExample("why demo -f json", "Explain the cluster demo, as JSON."),
            ],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context)
    {
        var (cluster, names) = await NameResolver.SelectClusterAsync(context, args, name =>
            ReadOrExplainFailureAsync(args, context, name)
        );
        var explanation = ClusterExplainer.Explain(await MemberSurvey.CollectAsync(context, cluster));

        // Filter only the output. The forecast of the election needs all members.
        var shown = explanation.Members.RemoveAll(member => names.Length > 0 && !names.Contains(member.Name));
        Print(args, context, explanation with { Members = shown });
    }

    /// <summary>Reads the cluster. If the DCS is unavailable, prints what the agents report, and throws.</summary>
    private static async Task<ClusterState> ReadOrExplainFailureAsync(
        ParsedArguments args,
        CtlContext context,
        string clusterName
    )
    {
        var dcs = context.GetDcs(clusterName);
        try
        {
            return await dcs.ReadAsync();
        }
        catch (CtlException failure)
        {
            // The local agent remembers the members, but only those of its own cluster.
            var url = clusterName == context.Settings.Scope ? context.Settings.FindLocalApiUrl() : null;
            var reports = url is null ? [] : await MemberSurvey.FetchThroughAsync(context, url);
            Print(
                args,
                context,
                ClusterExplainer.ExplainWithoutDcs(clusterName, failure.Message, reports, context.Platform)
            );
            throw new CtlException(
                url is null
                    ? "The members are unknown without the DCS. Run this command with the configuration file of an agent."
                    : "The explanation is incomplete, because the DCS is unavailable."
            );
        }
    }

    private static void Print(ParsedArguments args, CtlContext context, ClusterExplanation explanation)
    {
        var format = OutputFormats.Parse(args.GetText(Format));
        if (format == OutputFormat.Pretty)
        {
            context.Terminal.Out.Write(new ExplanationText(context.UseColor).Render(explanation));
            return;
        }

        var document = JsonSerializer.SerializeToNode(explanation, ExplanationJson.Default.ClusterExplanation);
        context.Terminal.Out.Write(
            format == OutputFormat.Json ? JsonText.Spaced(document) + "\n" : Yaml11Writer.WriteBlock(document)
        );
    }
}
