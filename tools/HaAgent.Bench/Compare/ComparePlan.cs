using System.Security.Cryptography;
using static HaAgent.Bench.Compare.PlanAction;
using static HaAgent.Bench.Compare.PlanTarget;

namespace HaAgent.Bench.Compare;

internal enum PlanMode
{
    Asynchronous,
    Synchronous,
    Strict,
    Quorum,
}

/// <summary>The settings and the two to four steps that a seed stands for.</summary>
internal sealed record ComparePlan(int Seed, PlanMode Mode, bool UsesFailsafe, IReadOnlyList<PlanStep> Steps)
{
    /// <summary>Combinations that are known to be difficult, and that independent draws would rarely produce.</summary>
    private static readonly PlanStep[][] Combinations =
    [
        [new(StopDcs, Cluster, DurationSeconds: 28), new(KillAgent, FirstPrimary, 25)],
        [new(HangWalReceiver, Standby), new(KillAgentAndServer, FirstPrimary, 1)],
        [new(HangAllServerProcesses, Primary), new(HangAllServerProcesses, Primary, 10)],
        [new(Switchover, Primary), new(Switchover, Primary)],
        [new(Crash, Primary), new(CrashAndPreventStart, Primary)],
        [new(HangPostmaster, Standby), new(LoseHost, Primary, 30)],
        [new(Pause, Cluster, DurationSeconds: 25), new(WipeDcs, Cluster, 5), new(RestartAgent, FirstPrimary)],
        [new(Switchover, Primary), new(CopyDataDirectories, Cluster, 8)],
    ];

    public static ComparePlan Generate(int seed)
    {
        // Random yields correlated sequences for consecutive seeds, so the seed is scrambled first.
        var random = new Random(BitConverter.ToInt32(SHA256.HashData(BitConverter.GetBytes(seed))));
        var actions = Enum.GetValues<PlanAction>();
        var modes = Enum.GetValues<PlanMode>();

        // Consecutive seeds begin with each action and each combination in turn, so that a short run covers them all.
        var opening = seed % (actions.Length + Combinations.Length);
        List<PlanStep> steps =
            opening < actions.Length
                ? [DrawStep(random, actions[opening]) with { DelaySeconds = 0 }]
                : [.. Combinations[opening - actions.Length]];
        var count = random.Next(2, 5);
        while (steps.Count < count)
        {
            steps.Add(DrawStep(random, actions[random.Next(actions.Length)]));
        }

        // The first combination needs a primary that is demoted during the outage of the DCS.
        var usesFailsafe = opening != actions.Length && random.Next(2) == 0;
        return new ComparePlan(seed, modes[seed % modes.Length], usesFailsafe, steps);
    }

    public override string ToString() => $"{Mode}{(UsesFailsafe ? ", failsafe" : "")}: {string.Join(", ", Steps)}";

    private static PlanStep DrawStep(Random random, PlanAction action)
    {
        var target = action switch
        {
            Pause or CopyDataDirectories or StopDcs or WipeDcs or EmptyLeaderKey => Cluster,
            SmartShutdown or LockCatalog or Switchover => Primary,
            HangWalReceiver => Standby,
            _ => random.GetItems([Primary, Primary, FirstPrimary, Standby, Standby], 1)[0],
        };
        var isUndone = action switch
        {
            Crash or RestartAgent or SmartShutdown or Switchover or RestartServer => false,
            CopyDataDirectories or WipeDcs or EmptyLeaderKey => false,
            Pause or StopDcs => true,
            _ => random.Next(5) < 3,
        };
        return new PlanStep(action, target, random.Next(13), isUndone ? random.Next(5, 31) : null);
    }
}
