using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Faults;

/// <summary>An agent cannot read the files or identify the processes of a server that keeps running.</summary>
internal static class FailedReadings
{
    public static readonly FaultKind Kind = new("local readings fail", 1, Inject);

    /// <summary>Returns three of these faults for one seed in five, and none for the others.</summary>
    public static List<(TimeSpan At, FaultKind Kind)> Plan(ulong seed, TimeSpan from, TimeSpan to)
    {
        var random = SimRandom.Create(seed, "failed readings");
        var count = random.NextBool(0.2) ? 3 : 0;
        return [.. Enumerable.Range(0, count).Select(_ => (random.Between(from, to), Kind))];
    }

    private static ActiveFault? Inject(FaultContext context)
    {
        var node = context.PickNode();
        if (node.Server.Instance is not { } server)
        {
            return null;
        }

        context.RecordHit(Kind.Name);
        var duration = context.PickOutageDuration();
        if (!node.Server.IsWritable || context.Random.NextBool(0.5))
        {
            server.AreFilesUnreadable = true;
            return new($"files of {node}", duration, () => server.AreFilesUnreadable = false);
        }

        // A running agent has a handle to the postmaster, so only a new agent can fail to identify it.
        server.IsUnidentifiable = true;
        node.KillAgent(stayDown: false);
        return new($"processes of {node}", duration, () => server.IsUnidentifiable = false);
    }
}
