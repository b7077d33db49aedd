using System.Globalization;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.Demo;

/// <summary>
/// Kills the primary's host while a client is writing, prints the steps of the failover with their times, and checks
/// that no acknowledged row was lost.
/// </summary>
internal sealed class FailoverScene(TestCluster cluster)
{
    private static readonly TimeProvider Clock = TimeProvider.System;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly List<(TimeSpan At, string Description)> _timeline = [];
    private readonly Lock _gate = new();
    private long _zero;

    /// <summary>Runs the failover.</summary>
    /// <returns>True if every node has all acknowledged rows and only the new primary accepts writes.</returns>
    public async Task<bool> PlayAsync(CancellationToken stop)
    {
        await cluster.RequireOneReplicaAsync();
        var old = await cluster.WaitForLeaderAsync(Patience, stop: stop);
        await using var writer = cluster.StartWriterThroughHaProxy(TimeSpan.FromMilliseconds(5));
        for (var i = 0; i < 5; i++)
        {
            await writer.NextAcknowledgementAsync(Patience).WaitAsync(stop);
        }

        Console.WriteLine(
            $"A client is writing through HAProxy. Killing the agent and PostgreSQL on the primary, node {old.Name}, with SIGKILL.\n"
        );
        var leader = await LoseAsync(old, writer, stop);
        old.Start();
        Note($"the agent on node {old.Name} is restarted");
        await cluster.WaitUntilStreamingAsync(old, Patience).WaitAsync(stop);
        Note($"node {old.Name} streams from node {leader.Name} as a replica");
        await writer.StopAsync();

        PrintTimeline(writer);
        var held = await CountRowsAsync(writer, leader);
        await Showcase.ListAsync(cluster);
        Console.WriteLine(
            held
                ? "\nFailover succeeded: no acknowledged row was lost, and only the new primary accepts writes."
                : "\nFailover failed: acknowledged rows were lost, or the new primary is not the only writable node."
        );
        return held;
    }

    private async Task<AgentProcess> LoseAsync(AgentProcess old, WriterClient writer, CancellationToken stop)
    {
        _zero = Clock.GetTimestamp();
        await old.LoseHostAsync();
        Note($"node {old.Name} is killed");
        var released = WhenAsync("the leader lock has expired", async () =>
            await cluster.ReadStoreAsync("leader") is not { } key || key.Value != old.Name
        );
        var taken = WhenAsync("another node has acquired the leader lock", async () =>
            await cluster.ReadStoreAsync("leader") is { } key && key.Value != old.Name
        );
        var leader = await cluster.WaitForLeaderAsync(Patience, otherThan: old, stop);
        Note($"node {leader.Name} is promoted and accepts writes");
        await Task.WhenAll(released, taken);
        await WhenAsync($"HAProxy routes writes to node {leader.Name}", async () =>
            (await cluster.HaProxy!.UpServersAsync(write: true)).SequenceEqual([leader.Name])
        );
        await writer.NextAcknowledgementAsync(Patience).WaitAsync(stop);
        return leader;
    }

    private async Task WhenAsync(string what, Func<Task<bool>> condition)
    {
        await Eventually.HoldsAsync(what, Patience, condition);
        Note(what);
    }

    private void Note(string what)
    {
        lock (_gate)
        {
            _timeline.Add((Clock.GetElapsedTime(_zero), what));
        }
    }

    private void PrintTimeline(WriterClient writer)
    {
        var gap = writer.LongestInterruption();
        _timeline.Add((Clock.GetElapsedTime(_zero, gap.Start), "the client's last commit before the interruption"));
        _timeline.Add(
            (Clock.GetElapsedTime(_zero, gap.Start) + gap.Length, "the client's first commit after the interruption")
        );
        foreach (var (at, what) in _timeline.OrderBy(e => e.At))
        {
            Console.WriteLine(
                string.Create(CultureInfo.InvariantCulture, $"  {at.TotalSeconds, 7:+0.00;-0.00} s  {what}")
            );
        }

        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"\nWrites were interrupted for {gap.Length.TotalSeconds:0.00} s (ttl {Showcase.Options.TtlSeconds} s).\n"
            )
        );
    }

    /// <summary>Returns whether every node has all acknowledged rows and only the leader is writable.</summary>
    private async Task<bool> CountRowsAsync(WriterClient writer, AgentProcess leader)
    {
        await TestCluster.WaitUntilCaughtUpAsync(leader, cluster.Nodes.Where(n => n != leader), Patience);
        var held = true;
        foreach (var node in cluster.Nodes)
        {
            await using var connection = await node.ConnectAsync();
            var ledger = await writer.CompareAsync(connection);
            Console.WriteLine($"  {node.Name}: {ledger}");
            held &= ledger.Lost.Count == 0;
        }

        var writable = await cluster.WritableAsync();
        Console.WriteLine($"  writable: {string.Join(", ", writable)}\n");
        return held && writable.SequenceEqual([leader.Name]);
    }
}
