using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Faults;

/// <summary>
/// Faults that leave a server alive but unable to take writes, for longer than <c>unwritable_timeout</c>.
/// </summary>
internal static class WriteFaults
{
    private const int MinHits = 15;

    public static readonly FaultKind LongHang = new("primary hangs for long", 6, HangPrimary) { MinHits = MinHits };

    public static readonly FaultKind NoSpace = new("tables cannot grow", 4, FillDisks) { MinHits = MinHits };

    /// <summary>Hangs the leader's server. In half of the cases, an operator then intervenes.</summary>
    private static ActiveFault? HangPrimary(FaultContext context)
    {
        if (context.Cluster.LeaderNode is not { Server.HasProcesses: true } leader)
        {
            return null;
        }

        var kind = context.Random.Pick(Enum.GetValues<HangKind>());
        leader.Server.Hang(kind);
        context.RecordHit(LongHang.Name);
        if (context.Random.NextBool(0.5))
        {
            context.InjectFollowUp(context.Random.Pick(OperatorFaults.All));
        }

        return new($"{leader}, {kind}", PickDuration(context), leader.Server.Resume);
    }

    /// <summary>Fills the disk of the leader or, in one case out of three, the disks of all nodes.</summary>
    private static ActiveFault? FillDisks(FaultContext context)
    {
        if (context.Cluster.LeaderNode is not { } leader)
        {
            return null;
        }

        List<SimNode> nodes = context.Random.NextBool(0.33) ? [.. context.Cluster.Nodes] : [leader];
        nodes.ForEach(node => node.Server.Faults.IsDiskNearlyFull = true);
        context.RecordHit(NoSpace.Name);
        return new(string.Join(", ", nodes), PickDuration(context), () =>
            nodes.ForEach(node => node.Server.Faults.IsDiskNearlyFull = false)
        );
    }

    private static TimeSpan PickDuration(FaultContext context) =>
        context.Random.Seconds(context.Cluster.Plan.Ttl, (2 * context.Cluster.Plan.Ttl) + 20);
}
