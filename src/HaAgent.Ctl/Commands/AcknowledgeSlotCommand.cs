using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;

namespace HaAgent.Ctl.Commands;

/// <summary><c>acknowledge-slot</c>: clears the warning about a recreated logical slot.</summary>
internal sealed class AcknowledgeSlotCommand : CtlCommand
{
    private static readonly ArgumentSpec Slot = new("SLOT_NAME", ArgumentArity.One);

    public override CommandSpec Spec { get; } =
        new(
            "acknowledge-slot",
            "Acknowledge that a logical slot was recreated.",
            [CommonOptions.OptionalCluster, Slot],
            [CommonOptions.Help]
        )
        {
            Topic = CommandTopic.MemberManagement,
            Details =
            [
                "The consumer of a recreated slot may have missed changes. The list command, the log and a metric "
                    + "report the slot until you acknowledge it. Resynchronize the consumer first.",
            ],
            Examples = [new CommandExample("acknowledge-slot demo reports", "Acknowledge the slot named reports.")],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context)
    {
        var slot = args.GetFirst(Slot)!; // the parser requires this argument
        var recreated = (await context.Dcs.ReadAsync()).RecreatedSlots;
        if (!recreated.Contains(slot))
        {
            throw new CtlException(
                $"Slot {slot} is not reported as recreated in cluster {context.ClusterName}. Check with the list command."
            );
        }

        // The write is conditional, so that it cannot erase the warning about a slot that was recreated meanwhile.
        var remaining = RecreatedSlotsRecord.Write(recreated.Slots.Where(other => other.Name != slot));
        await context.Dcs.WriteOrFailAsync(
            DcsRecord.RecreatedSlots,
            remaining,
            recreated.Version,
            "the acknowledgement"
        );

        context.Terminal.WriteLine($"Success: acknowledged that slot {slot} was recreated");
    }
}
