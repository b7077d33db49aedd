using System.Globalization;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.Bench;

/// <summary>One of the agents that are compared, with an idle cluster of three and an etcd of its own.</summary>
internal sealed class Contender : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    private readonly TestCluster _cluster;
    private readonly string _ctl;

    private Contender(string name, TestCluster cluster, string ctl, AgentProcess leader) =>
        (Name, _cluster, _ctl, Leader) = (name, cluster, ctl, leader);

    /// <summary>With its version.</summary>
    public string Name { get; }

    /// <summary>Its column of the table.</summary>
    public List<Figure> Figures { get; } = [];

    public AgentProcess Leader { get; }

    public AgentProcess Replica => _cluster.Nodes.First(node => node != Leader);

    public IReadOnlyList<AgentProcess> Nodes => _cluster.Nodes;

    /// <param name="agent">The program; null: ours.</param>
    /// <param name="ctl">Its command-line tool.</param>
    public static async Task<Contender> StartAsync(string name, string? agent, string ctl, CancellationToken stop)
    {
        var options = new ClusterOptions
        {
            Scope = "bench",
            Witness = false,
            AgentProgram = agent,
            Password = "bench", // Patroni stumbles over letters beyond ASCII
            TtlSeconds = 30,
            LoopWaitSeconds = 10,
            RetryTimeoutSeconds = 10,
        };
        var cluster = await TestCluster.StartAsync(options, stop);
        return new Contender(name, cluster, ctl, await cluster.WaitForLeaderAsync(Patience, stop: stop));
    }

    /// <summary>Waits for a few cycles in which nobody asks the agents anything: they are seen in the store alone.</summary>
    public async Task SettleAsync()
    {
        const int Renewals = 3;
        for (var i = 0; i < Renewals; i++)
        {
            await _cluster.Store.WaitForRenewalAsync(await _cluster.LeaderKeyAsync(), Patience);
        }
    }

    /// <exception cref="InvalidOperationException">Somebody else leads now, or a replica is lost: this was no idle cluster.</exception>
    public async Task CheckAsync()
    {
        if (await _cluster.LeaderAsync() != Leader || (await _cluster.StreamingAsync()).Count != Nodes.Count - 1)
        {
            throw new InvalidOperationException(
                $"The cluster of {Name} did not stay as it was: nothing can be said of it at rest.\n{_cluster.Report()}"
            );
        }
    }

    public Task<EtcdCalls> CallsAsync() => EtcdCalls.ReadAsync(_cluster.Store);

    /// <summary>The agent's process, and after it that of the lease guard, which only ours has.</summary>
    public static IReadOnlyList<int> ProcessesOf(AgentProcess node) =>
        [
            node.Agent.Pid,
            .. LinuxProcesses
                .All()
                .Where(p => p.Title.Contains($" guard {node.Configuration.RunFolder}/", StringComparison.Ordinal))
                .Select(p => p.Pid),
        ];

    public string Url(string path) =>
        string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{Leader.Configuration.RestPort}{path}");

    /// <summary>Runs <c>list</c> as an operator would; returns how long it took from the start to the exit.</summary>
    public async Task<TimeSpan> ListAsync() =>
        (await Command.RunAsync(_ctl, ["-c", Leader.ConfigurationFile, "list"], Patience)).OrThrow().Took;

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();
}
