using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.DcsAccess;
using HaAgent.Ctl.Execution;

namespace HaAgent.Ctl.Commands;

/// <summary><c>show-config</c>: prints the dynamic configuration as YAML.</summary>
internal sealed class ShowConfigCommand : CtlCommand
{
    public override CommandSpec Spec { get; } =
        new(
            "show-config",
            "Show the dynamic configuration.",
            [CommonOptions.OptionalCluster],
            [CommonOptions.Group, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.ClusterConfiguration,
            Details = ["The dynamic configuration is stored in the DCS and applies to all members."],
            Examples = [new CommandExample("show-config demo", "Print the configuration as YAML.")],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context)
    {
        var cluster = await context.Dcs.ReadAsync();
        if (cluster.Config is not { } config)
        {
            context.MarkFailed($"The config key does not exist in the cluster {context.ClusterName}");
            return;
        }

        context.Terminal.WriteLine(StoredConfig.ToYaml(StoredConfig.Parse(config)));
    }
}
