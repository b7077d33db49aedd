using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests;

/// <summary>Sets up two servers with diverged timelines.</summary>
internal static class Histories
{
    /// <summary>
    /// Promotes the replica while the old primary keeps accepting writes. Table <c>t</c> then has one row on both
    /// servers, and one only on the old primary.
    /// </summary>
    public static async Task DivergeAsync(TestServer old, TestServer next)
    {
        await ShareARowAsync(old, next);
        await PromoteAsync(next);

        // Create the slot, as the new leader's agent would. After a rewind, PostgreSQL 13 cannot start without
        // streaming the WAL that the slot retains.
        TestServer.Succeeds(
            await next.Server.ChangeSlotsAsync(
                [new SlotChange.CreatePhysical(new NodeName(old.Options.Name).SlotName())],
                TestServer.Stop
            )
        );
        await old.AskAsync("INSERT INTO t VALUES ('lost')");
    }

    /// <summary>Creates table <c>t</c> with one row on the primary, and waits until the replica has it.</summary>
    public static async Task ShareARowAsync(TestServer primary, TestServer replica)
    {
        await primary.AskAsync("CREATE TABLE t AS SELECT 'shared' AS x");
        await Eventually.HoldsAsync(
            "the replica has the row",
            TestServer.Soon,
            async () => (await replica.ProbeAsync()).Replayed >= (await primary.ProbeAsync()).Flushed,
            TestServer.Stop
        );
    }

    public static async Task PromoteAsync(TestServer server, bool checkpoint = true, Timeline next = default)
    {
        TestServer.Succeeds(await server.Server.PromoteAsync(next, TestServer.In(5), TestServer.Stop));
        Assert.True(
            await server.Server.WaitForControlStateAsync(
                [ControlState.InProduction],
                TestServer.In(20),
                TestServer.Stop
            )
        );
        if (checkpoint)
        {
            TestServer.Succeeds(await server.Server.CheckpointAsync(TestServer.Soon, TestServer.Stop));
        }
    }

    public static async Task FollowAsync(TestServer replica, TestServer leader)
    {
        TestServer.Succeeds(
            await leader.Server.ChangeSlotsAsync([new SlotChange.CreatePhysical(replica.Options.Name)], TestServer.Stop)
        );
        await replica.StartAsync(asPrimary: false, leader.Upstream);
        await Eventually.HoldsAsync(
            $"{replica.Options.Name} streams from {leader.Options.Name}",
            TestServer.Soon,
            async () =>
                (await leader.ProbeAsync()).WalSenders.Any(sender =>
                    sender.ApplicationName == replica.Options.Name && sender.State == "streaming"
                ),
            TestServer.Stop
        );
        await Eventually.HoldsAsync(
            "the replica has replayed all WAL",
            TestServer.Soon,
            async () => (await replica.ProbeAsync()).Replayed >= (await leader.ProbeAsync()).Flushed,
            TestServer.Stop
        );
    }
}
