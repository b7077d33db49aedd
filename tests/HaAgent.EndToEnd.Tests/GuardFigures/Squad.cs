using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.GuardFigures;

/// <summary>
/// A two-node cluster with a deadline monitor and two writers for each server: one keeps its connection open, and the
/// other reconnects for each write.
/// </summary>
internal sealed class Squad(TestCluster cluster) : IDisposable
{
    /// <summary>
    /// A generous timeout, because several clusters may share two CPUs. No measurement depends on it.
    /// </summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(180);

    private readonly List<Acknowledgements> _open =
    [
        .. cluster.Nodes.Select(node => new Acknowledgements(node, anew: false)),
    ];
    private readonly List<Acknowledgements> _anew =
    [
        .. cluster.Nodes.Select(node => new Acknowledgements(node, anew: true)),
    ];
    private readonly FiringWatch _watch = new(cluster.Nodes);

    public TestCluster Cluster => cluster;

    public FiringWatch Watch => _watch;

    public bool Dense
    {
        set => All.ForEach(client => client.Dense = value);
    }

    private List<Acknowledgements> All => [.. _open, .. _anew];

    public AgentProcess Other(AgentProcess node) => cluster.Nodes.Single(n => n != node);

    /// <summary>
    /// Waits until the replica streams and both writers of the leader succeed, and returns the leader.
    /// </summary>
    public async Task<AgentProcess> SettledAsync()
    {
        await cluster.WaitForReplicasAsync(1, Patience);
        var leader = await cluster.WaitForLeaderAsync(Patience);
        var now = Boottime.Now;
        await Eventually.HoldsAsync($"both clients write to {leader.Name}", Patience, () =>
            Latest(_open, leader, now) is not null && Latest(_anew, leader, now) is not null
        );
        return leader;
    }

    /// <summary>
    /// Returns when a server last acknowledged a write of each of its writers, or null if it has acknowledged none that
    /// was sent after <paramref name="since"/>.
    /// </summary>
    public (long? OpenConnection, long? NewConnection) Latest(AgentProcess node, long since) =>
        (Latest(_open, node, since)?.AcknowledgedAt, Latest(_anew, node, since)?.AcknowledgedAt);

    /// <summary>
    /// Returns the first acknowledged write that was sent to a server after <paramref name="since"/>, or null.
    /// </summary>
    public WitnessedWrite? First(AgentProcess node, long since) =>
        All.Where(client => client.Node == node)
            .SelectMany(client => client.Since(since).Take(1))
            .MinBy(write => write.SentAt);

    /// <summary>Returns a message for each sign of two writable servers.</summary>
    public IReadOnlyList<string> SecondWriters() =>
        WriterWitness.ViolationsIn([
            .. All.SelectMany(client => client.Since(0)).OrderBy(write => write.AcknowledgedAt),
        ]);

    public void Dispose()
    {
        All.ForEach(client => client.Dispose());
        _watch.Dispose();
    }

    private static WitnessedWrite? Latest(List<Acknowledgements> clients, AgentProcess node, long since) =>
        clients.Single(client => client.Node == node).Since(since) is [.., var latest] ? latest : null;
}
