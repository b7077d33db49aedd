namespace HaAgent.Simulation.Faults;

/// <summary>Damages WAL that a standby has confirmed but not replayed. The leader's host is often lost next.</summary>
internal static class WalDamage
{
    public static readonly FaultKind Kind = new("WAL damaged", 6, Inject) { MinHits = 15 };

    private static ActiveFault? Inject(FaultContext context)
    {
        if (
            context.Cluster.LeaderNode is not { Server.IsWritable: true } leader
            || context.PickOtherNode(leader) is not { Server.Instance.Receiver: var receiver } standby
            || !receiver.TryDamageWal()
        )
        {
            return null;
        }

        context.RecordHit(Kind.Name);
        if (context.Random.NextBool(0.6))
        {
            context.World.Time.After(context.Random.Seconds(0.5, 8), () =>
                context.InjectFollowUp(ProcessFaults.HostLoss)
            );
        }

        return new(standby.Name, context.PickOutageDuration(), receiver.UnblockReplay);
    }
}
