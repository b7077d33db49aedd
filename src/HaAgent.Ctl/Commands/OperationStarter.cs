using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Operations;
using HaAgent.Model.Operations;

namespace HaAgent.Ctl.Commands;

/// <summary>The options and the steps that all commands share that start an operation.</summary>
internal static class OperationStarter
{
    /// <summary>The options of every command that starts an operation.</summary>
    public static readonly OptionSpec[] Options =
    [
        DryRunReport.Option,
        CommonOptions.Force,
        CommonOptions.Reason,
        CommonOptions.Help,
    ];

    public static readonly OptionSpec DrainTime = new(
        ["--drain-time"],
        OptionKind.Integer,
        "How long the load balancer gets to move the reads off a member. The default is 10.",
        "SECONDS"
    );

    /// <summary>Checks, confirms, starts and follows an operation, as the <see cref="Options"/> ask.</summary>
    /// <exception cref="CtlException">The operation was refused or declined, or has failed.</exception>
    public static Task StartAsync(
        ParsedArguments args,
        CtlContext context,
        OperationRequest request,
        bool allowsQuorumLoss = false
    ) =>
        new OperationClient(context).RunAsync(
            request with
            {
                DrainSeconds = (int?)args.GetNumber(DrainTime) ?? request.DrainSeconds,
            },
            args.Has(DryRunReport.Option),
            allowsQuorumLoss
        );
}
