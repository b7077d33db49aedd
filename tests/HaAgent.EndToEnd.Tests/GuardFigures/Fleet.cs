using HaAgent.Testing.Cluster;
using HaAgent.Testing.Etcd;

namespace HaAgent.EndToEnd.Tests.GuardFigures;

/// <summary>
/// Several clusters that share one etcd and run rounds in parallel, because a round consists mostly of waiting.
/// </summary>
/// <remarks>Each cluster has a different valid combination of <c>loop_wait</c> and <c>retry_timeout</c>.</remarks>
public sealed class Fleet : IAsyncDisposable
{
    /// <summary>More concurrent starts would slow each other down.</summary>
    private const int StartedAtOnce = 4;

    private readonly List<TestCluster> _clusters = [];
    private EtcdServers? _store;
    private Task? _start;

    /// <summary>The first test starts the clusters, so that a missing server skips the tests.</summary>
    public Task EnsureStartedAsync() => _start ??= StartAsync();

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_clusters.Select(cluster => cluster.DisposeAsync().AsTask()));
        if (_store is not null)
        {
            await _store.DisposeAsync();
        }
    }

    /// <summary>
    /// Runs rounds on all clusters until there are <paramref name="count"/> results. Each cluster runs one round at a
    /// time.
    /// </summary>
    /// <param name="results">
    /// Receives each result immediately, so that it can be reported even if a later round fails.
    /// </param>
    /// <param name="round">
    /// Runs a round. It returns null if the test itself was too late, and the round is then repeated.
    /// </param>
    /// <returns>The number of discarded rounds.</returns>
    internal async Task<int> RunAsync<T>(int count, List<T> results, Func<Squad, int, Task<T?>> round)
        where T : class
    {
        var (taken, voided) = (0, 0);
        var squads = _clusters.ConvertAll(cluster => new Squad(cluster));
        try
        {
            await Task.WhenAll(squads.Select(RunRoundsAsync));
            Assert.Empty(squads.SelectMany(squad => squad.SecondWriters()));
            return voided;
        }
        finally
        {
            squads.ForEach(squad => squad.Dispose());
        }

        async Task RunRoundsAsync(Squad squad)
        {
            for (int index; (index = Interlocked.Increment(ref taken) - 1) < count; )
            {
                T? result;
                while ((result = await round(squad, index)) is null)
                {
                    Assert.InRange(Interlocked.Increment(ref voided), 0, count);
                }

                // Save each result at once, so that a crash of the test process does not lose an hour of work.
                Measured.Append("rounds.txt", $"{squad.Cluster.Scope} {result}");
                lock (results)
                {
                    results.Add(result);
                }
            }
        }
    }

    internal void KeepLogs() => _clusters.ForEach(Measured.KeepLogs);

    private async Task StartAsync()
    {
        _store = await EtcdServers.StartAsync();
        foreach (var some in Enumerable.Range(0, Counts.Wanted.Clusters).Chunk(StartedAtOnce))
        {
            await Task.WhenAll(some.Select(StartClusterAsync));
        }
    }

    private async Task StartClusterAsync(int index)
    {
        var cluster = await TestCluster.StartAsync(
            new ClusterOptions
            {
                Scope = $"fleet{index}",
                Nodes = 2,
                Store = _store,
                Witness = false, // these tests use writers with the guard's clock
                LoopWaitSeconds = 1 + (index % 5),
                RetryTimeoutSeconds = 3 + (index % 3),
            }
        );
        lock (_clusters)
        {
            _clusters.Add(cluster);
        }

        var leader = await cluster.WaitForLeaderAsync(Squad.Patience);
        await leader.QueryAsync(Acknowledgements.CreateTable);
    }
}
