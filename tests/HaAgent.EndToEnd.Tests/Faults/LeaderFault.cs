using System.Globalization;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Faults;

/// <summary>A fault that affects the leader while clients are writing.</summary>
/// <param name="Begin">Causes the fault.</param>
/// <param name="Until">Waits until the cluster has reacted to the fault.</param>
/// <param name="End">Removes the fault, as an operator or systemd would.</param>
internal sealed record LeaderFault(string Name, Func<Scene, Task> Begin, Func<Scene, Task> Until, Func<Scene, Task> End)
{
    public const string EtcdQuorumLoss = "etcd loses its quorum";

    public static readonly IReadOnlyList<LeaderFault> All =
    [
        new("the host is lost", scene => scene.Leader.LoseHostAsync(), AnotherLeadsAsync, StartAgent),
        new(
            "PostgreSQL is killed",
            scene => Done(scene.Leader.KillPostgres),
            scene => scene.Cluster.WaitForLeaderAsync(Patience),
            _ => Task.CompletedTask
        ),
        new(
            "the agent is suspended for longer than ttl",
            scene => Done(() => scene.Leader.Agent.Send(Signal.Stop)),
            AnotherLeadsAsync,
            scene => Done(() => scene.Leader.Agent.Send(Signal.Continue))
        ),
        new(
            "the agent is killed and not restarted",
            scene => scene.Leader.KillAgentAsync(),
            AnotherLeadsAsync,
            StartAgent
        ),
        new(
            "the host is partitioned from etcd and the standbys",
            scene => scene.Network.CutAsync(scene.Leader.Name),
            AnotherLeadsAsync,
            Reconnect
        ),
        new(
            "the host is partitioned from etcd only",
            scene => scene.Network.CutFromStoreAsync(scene.Leader.Name),
            AnotherLeadsAsync,
            Reconnect
        ),
        new(EtcdQuorumLoss, LoseMajorityAsync, NobodyWritesAsync, scene => Done(scene.Cluster.Store.StartAll)),
    ];

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    /// <summary>
    /// The number of faults and the random seed, from <c>HAAGENT_FAULTS=COUNT,SEED</c>. <c>./build.sh soak</c> sets
    /// the variable. Without it, a test injects one fault.
    /// </summary>
    private static readonly int[] CountAndSeed =
    [
        .. (Environment.GetEnvironmentVariable("HAAGENT_FAULTS") is { Length: > 0 } text ? text : "1,4")
            .Split(',')
            .Select(number => int.Parse(number, CultureInfo.InvariantCulture)),
    ];

    /// <summary>The number of faults that a test injects.</summary>
    public static int Count => CountAndSeed[0];

    /// <summary>Returns <see cref="Count"/> faults in random order. Each occurs once before any is repeated.</summary>
    public static IEnumerable<LeaderFault> Draw(IReadOnlyList<LeaderFault> faults)
    {
        var random = new Random(Seed: CountAndSeed[1]);
        return Enumerable.Range(0, Count).SelectMany(_ => faults.OrderBy(_ => random.Next())).Take(Count);
    }

    private static Task AnotherLeadsAsync(Scene scene) =>
        scene.Cluster.WaitForLeaderAsync(Patience, otherThan: scene.Leader);

    private static Task NobodyWritesAsync(Scene scene) =>
        Eventually.HoldsAsync("no node is writable", Patience, async () =>
            (await scene.Cluster.WritableAsync()).Count == 0
        );

    private static Task Reconnect(Scene scene) => scene.Network.HealAsync(scene.Leader.Name);

    private static Task StartAgent(Scene scene) => Done(() => scene.Leader.Start());

    private static Task LoseMajorityAsync(Scene scene) =>
        Task.WhenAll(scene.Cluster.Store.Members.Take(2).Select(member => member.KillAsync()));

    internal static Task Done(Action action)
    {
        action();
        return Task.CompletedTask;
    }
}

/// <summary>The cluster into which a fault is injected, and its leader before the fault.</summary>
internal sealed record Scene(TestCluster Cluster, TestNetwork Network, AgentProcess Leader);
