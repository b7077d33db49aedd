using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Testing;

namespace HaAgent.Shared.Servers;

/// <summary>Sets up two servers with diverged timelines.</summary>
internal static class DivergenceSetup
{
    /// <summary>
    /// Promotes the replica while the old primary keeps accepting writes. In table <c>t</c>, the row "shared" is then
    /// on both servers, and the row "lost" is only on the old primary.
    /// </summary>
    public static async Task DivergeAsync(TestServer oldPrimary, TestServer newPrimary)
    {
        await ReplicateRowAsync(oldPrimary, newPrimary);
        await PromoteAsync(newPrimary);

        // Create the slot, as the new leader's agent would. After a rewind, PostgreSQL 13 cannot start without
        // streaming the WAL that the slot retains.
        TestServer.AssertSucceeded(
            await newPrimary.Server.ChangeSlotsAsync(
                [new SlotChange.CreatePhysical(new NodeName(oldPrimary.Options.Name).ToSlotName())],
                TestServer.Cancellation
            )
        );
        await oldPrimary.QueryAsync("INSERT INTO t VALUES ('lost')");
    }

    /// <summary>Creates table <c>t</c> with one row on the primary, and waits until the replica has it.</summary>
    public static async Task ReplicateRowAsync(TestServer primary, TestServer replica)
    {
        await primary.QueryAsync("CREATE TABLE t AS SELECT 'shared' AS x");
        await WaitForCatchUpAsync(replica, primary);
    }

    public static Task WaitForCatchUpAsync(TestServer replica, TestServer primary) =>
        Eventually.HoldsAsync(
            $"{replica.Options.Name} has caught up with {primary.Options.Name}",
            TestServer.WaitTimeout,
            async () => (await replica.ProbeAsync()).Replayed >= (await primary.ProbeAsync()).Flushed,
            TestServer.Cancellation
        );

    public static async Task PromoteAsync(TestServer server, bool checkpoint = true, Timeline nextTimeline = default)
    {
        TestServer.AssertSucceeded(
            await server.Server.PromoteAsync(nextTimeline, TestServer.DeadlineIn(30), TestServer.Cancellation)
        );
        Assert.True(
            await server.Server.WaitForControlStateAsync(
                [ControlState.InProduction],
                TestServer.DeadlineIn(20),
                TestServer.Cancellation
            )
        );
        if (checkpoint)
        {
            TestServer.AssertSucceeded(
                await server.Server.CheckpointAsync(TestServer.WaitTimeout, TestServer.Cancellation)
            );
        }
    }

    /// <summary>
    /// Starts the replica with the leader as its upstream, and waits until the replica has caught up.
    /// </summary>
    public static async Task FollowAsync(TestServer replica, TestServer leader)
    {
        TestServer.AssertSucceeded(
            await leader.Server.ChangeSlotsAsync(
                [new SlotChange.CreatePhysical(replica.Options.Name)],
                TestServer.Cancellation
            )
        );
        await replica.StartAsync(asPrimary: false, leader.Upstream);
        await Eventually.HoldsAsync(
            $"{replica.Options.Name} streams from {leader.Options.Name}",
            TestServer.WaitTimeout,
            async () =>
                (await leader.ProbeAsync()).WalSenders.Any(sender =>
                    sender.ApplicationName == replica.Options.Name && sender.State == WalSenderState.Streaming
                ),
            TestServer.Cancellation
        );
        await Eventually.HoldsAsync(
            "the replica has replayed all WAL",
            TestServer.WaitTimeout,
            async () => (await replica.ProbeAsync()).Replayed >= (await leader.ProbeAsync()).Flushed,
            TestServer.Cancellation
        );
    }
}
