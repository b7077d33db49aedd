using System.Text.Json.Nodes;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Commands;

/// <summary><c>demote-cluster</c>: turns a cluster into a standby cluster.</summary>
internal sealed class DemoteClusterCommand : CtlCommand
{
    private static readonly OptionSpec Host = new(
        ["--host"],
        OptionKind.Text,
        "Host of the source cluster to replicate from."
    );

    private static readonly OptionSpec Port = new(
        ["--port"],
        OptionKind.Integer,
        "Port of the source cluster.",
        "INTEGER"
    );

    private static readonly OptionSpec RestoreCommand = new(
        ["--restore-command"],
        OptionKind.Text,
        "Command that fetches the source cluster's WAL from an archive.",
        "COMMAND"
    );

    private static readonly OptionSpec Slot = new(
        ["--primary-slot-name"],
        OptionKind.Text,
        "Replication slot to use on the source cluster.",
        "NAME"
    );

    public override CommandSpec Spec { get; } =
        new(
            "demote-cluster",
            "Turn a cluster into a standby cluster.",
            [CommonOptions.OptionalCluster],
            [Host, Port, RestoreCommand, Slot, CommonOptions.Force, CommonOptions.Reason, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.Leadership,
            Details =
            [
                "The leader becomes a standby leader, which replicates from the given server or WAL archive. At least "
                    + "one of --host, --port and --restore-command is required.",
            ],
            Examples =
            [
                new CommandExample(
                    "demote-cluster demo --host 10.0.1.1 --port 5432",
                    "Replicate from the server at 10.0.1.1."
                ),
            ],
        };

    public override Task RunAsync(ParsedArguments args, CtlContext context)
    {
        if (!args.Has(Host) && !args.Has(Port) && !args.Has(RestoreCommand))
        {
            throw new CtlException("At least --host, --port or --restore-command should be specified");
        }

        return new ClusterRoleChange(context, PostgresRole.StandbyLeader).RunAsync(args, ReadSource(args));
    }

    /// <summary>Returns the keys of <c>standby_cluster</c> that the options give.</summary>
    private static JsonObject ReadSource(ParsedArguments args)
    {
        if (args.GetNumber(Port) is < 1 or > ushort.MaxValue)
        {
            throw new CtlException($"--port is {args.GetText(Port)}, but must be a number from 1 to 65535");
        }

        return new JsonObject
        {
            ["host"] = args.GetText(Host),
            ["port"] = (int?)args.GetNumber(Port),
            ["restore_command"] = args.GetText(RestoreCommand),
            ["primary_slot_name"] = args.GetText(Slot),
        }.WithoutNulls();
    }
}
