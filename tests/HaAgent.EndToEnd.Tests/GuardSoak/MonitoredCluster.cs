using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.GuardSoak;

/// <summary>
/// A two-node cluster for the lease guard soak tests. It monitors the deadlines of the guards and runs two writers for
/// each server: one keeps its connection open, and the other reconnects for each write.
/// </summary>
internal sealed class MonitoredCluster(TestCluster cluster) : IDisposable
{
    /// <summary>
    /// A generous timeout, because several clusters may share two CPUs. No measurement depends on it.
    /// </summary>
    public static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(180);

    private readonly List<TimedWriter> _openConnectionWriters =
    [
        .. cluster.Nodes.Select(node => new TimedWriter(node, reconnectsForEachWrite: false)),
    ];
    private readonly List<TimedWriter> _newConnectionWriters =
    [
        .. cluster.Nodes.Select(node => new TimedWriter(node, reconnectsForEachWrite: true)),
    ];
    private readonly DeadlineMonitor _monitor = new(cluster.Nodes);

    public TestCluster Cluster => cluster;

    public DeadlineMonitor Monitor => _monitor;

    /// <summary>
    /// Whether the writers write at a high rate, which measures the time of the last write more precisely.
    /// </summary>
    public bool IsHighRate
    {
        set => AllWriters.ForEach(client => client.IsHighRate = value);
    }

    private List<TimedWriter> AllWriters => [.. _openConnectionWriters, .. _newConnectionWriters];

    public TestNode GetOtherNode(TestNode node) => cluster.Nodes.Single(n => n != node);

    /// <summary>Waits until the replica streams and both writers can write to the leader. Returns the leader.</summary>
    public async Task<TestNode> WaitUntilStableAsync()
    {
        await cluster.WaitForReplicasAsync(1, WaitTimeout);
        var leader = await cluster.WaitForLeaderAsync(WaitTimeout);
        var now = BoottimeNanoseconds.Now;
        await Eventually.HoldsAsync($"both clients write to {leader.Name}", WaitTimeout, () =>
            FindLastWrite(_openConnectionWriters, leader, now) is not null
            && FindLastWrite(_newConnectionWriters, leader, now) is not null
        );
        return leader;
    }

    /// <summary>
    /// Returns, for each of a server's two writers, the time of the last acknowledged write. A time is null if no write
    /// sent after <paramref name="since"/> has been acknowledged.
    /// </summary>
    public (long? OpenConnection, long? NewConnection) FindLastWrite(TestNode node, long since) =>
        (
            FindLastWrite(_openConnectionWriters, node, since)?.AcknowledgedAt,
            FindLastWrite(_newConnectionWriters, node, since)?.AcknowledgedAt
        );

    /// <summary>
    /// Returns the first acknowledged write that was sent to a server after <paramref name="since"/>, or null.
    /// </summary>
    public WitnessedWrite? FindFirstWrite(TestNode node, long since) =>
        AllWriters
            .Where(client => client.Node == node)
            .SelectMany(client => client.GetWritesSince(since).Take(1))
            .MinBy(write => write.SentAt);

    /// <summary>Returns one message for each write that proves that both servers were writable.</summary>
    public IReadOnlyList<string> FindSplitBrainViolations() =>
        WriterWitness.FindViolations([
            .. AllWriters.SelectMany(client => client.GetWritesSince(0)).OrderBy(write => write.AcknowledgedAt),
        ]);

    public void Dispose()
    {
        AllWriters.ForEach(client => client.Dispose());
        _monitor.Dispose();
    }

    private static WitnessedWrite? FindLastWrite(List<TimedWriter> clients, TestNode node, long since) =>
        clients.Single(client => client.Node == node).GetWritesSince(since) is [.., var latest] ? latest : null;
}
