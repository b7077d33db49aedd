using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Faults;

/// <summary>Faults that block a single process of PostgreSQL, while the server still responds to queries.</summary>
internal static class StallFaults
{
    public static readonly FaultKind HungPromotion = new("promotion hangs", 5, HangPromotion) { MinHits = 15 };

    public static readonly FaultKind FrozenWalSender = new("walsender frozen", 5, FreezeWalSender) { MinHits = 10 };

    /// <summary>Stops the leader's agent, and makes the promotion of one replica or of all replicas hang.</summary>
    private static ActiveFault? HangPromotion(FaultContext context)
    {
        if (context.Cluster.LeaderNode is not { } leader || context.PickOtherNode(leader) is not { } replica)
        {
            return null;
        }

        var nodes = context.Random.NextBool(0.5)
            ? [replica]
            : context.Cluster.Nodes.Where(node => node != leader).ToList();
        var isRestoreCommand = context.Random.NextBool(0.5);
        SetHung(true);
        leader.Agent?.RequestShutdown();
        context.RecordHit(HungPromotion.Name);
        var duration = context.PickOutageDuration() + context.PickOutageDuration();
        return new(string.Join(", ", nodes), duration, () => SetHung(false));

        void SetHung(bool isHung)
        {
            foreach (var faults in nodes.Select(node => node.Server.Faults))
            {
                faults.IsRestoreCommandHung = isHung && isRestoreCommand;
                faults.DoPromotionsHang = isHung && !isRestoreCommand;
            }
        }
    }

    private static ActiveFault? FreezeWalSender(FaultContext context)
    {
        var streams = context.Cluster.LeaderNode?.Server.Instance?.Senders.Streams ?? [];
        if (streams.Where(stream => stream.Priority > 0).ToArray() is not [_, ..] synchronous)
        {
            return null;
        }

        var target = context.Random.Pick<SimReplicationStream>(synchronous);
        target.FreezeSender(bySignal: context.Random.NextBool(0.3));
        context.RecordHit(FrozenWalSender.Name);
        return new($"for {target.Name}", context.PickOutageDuration(), target.ThawSender);
    }
}
