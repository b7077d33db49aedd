using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Faults;

/// <summary>Something that happens to a leader while clients write.</summary>
/// <param name="Begin">Done to the leader.</param>
/// <param name="Until">Returns when the cluster has answered it.</param>
/// <param name="End">What an operator or the service manager does then, so that everything is there again.</param>
internal sealed record LeaderFault(string Name, Func<Scene, Task> Begin, Func<Scene, Task> Until, Func<Scene, Task> End)
{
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
            "the agent is frozen beyond ttl",
            scene => Done(() => scene.Leader.Agent.Send(Signal.Stop)),
            AnotherLeadsAsync,
            scene => Done(() => scene.Leader.Agent.Send(Signal.Continue))
        ),
        new("the agent is killed for good", scene => scene.Leader.KillAgentAsync(), AnotherLeadsAsync, StartAgent),
        new(
            "the host is cut off from etcd and the standbys",
            scene => scene.Network.CutAsync(scene.Leader.Name),
            AnotherLeadsAsync,
            Reconnect
        ),
        new(
            "the host is cut off from etcd alone",
            scene => scene.Network.CutFromStoreAsync(scene.Leader.Name),
            AnotherLeadsAsync,
            Reconnect
        ),
        new("etcd loses its majority", LoseMajorityAsync, NobodyWritesAsync, scene =>
            Done(scene.Cluster.Store.StartAll)
        ),
    ];

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    /// <summary>In random order, and each of them once before any comes again.</summary>
    public static IEnumerable<LeaderFault> Draw(IReadOnlyList<LeaderFault> faults, int count, int seed)
    {
        var random = new Random(seed);
        return Enumerable.Range(0, count).SelectMany(_ => faults.OrderBy(_ => random.Next())).Take(count);
    }

    private static Task AnotherLeadsAsync(Scene scene) =>
        scene.Cluster.WaitForLeaderAsync(Patience, otherThan: scene.Leader);

    private static Task NobodyWritesAsync(Scene scene) =>
        Eventually.HoldsAsync("nobody takes writes", Patience, async () =>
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

internal sealed record Scene(TestCluster Cluster, TestNetwork Network, AgentProcess Leader);
