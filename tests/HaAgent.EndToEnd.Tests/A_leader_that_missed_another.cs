using System.Globalization;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

/// <summary>
/// A stops, B leads and dies, and A comes back and leads without ever having heard of B's timeline. PostgreSQL would use its number again, and B
/// would be taken for a replica that is merely behind.
/// </summary>
public class A_leader_that_missed_another : ClusterTest
{
    /// <summary>More rounds, each at other moments, for the figure in docs/safety.md.</summary>
    private static readonly int Rounds = int.Parse(
        Environment.GetEnvironmentVariable("HAAGENT_TEST_ROUNDS") ?? "1",
        CultureInfo.InvariantCulture
    );

    [Fact]
    public async Task Uses_another_timeline_so_that_the_other_one_is_rewound()
    {
        var a = await StartAsync(new ClusterOptions { Nodes = 2, LoopWaitSeconds = 1 });
        var b = Cluster.Nodes.Single(node => node != a);
        await using var writer = Cluster.StartWriter(Pace);
        for (var round = 1; round <= Rounds; round++)
        {
            await a.StopAsync(Patience);
            await Cluster.WaitForLeaderAsync(b, Patience);
            await SomeWritesAsync(writer);
            await b.QueryAsync($"INSERT INTO {WriterClient.Table} VALUES ({-round})");
            var abandoned = await TimelineAsync(b);
            await Cluster.LoseHostAndLeaseAsync(b);

            a.Start();
            await Cluster.WaitForLeaderAsync(a, Patience);
            Assert.True(
                await TimelineAsync(a) > abandoned,
                $"round {round}: {a.Name} leads on the timeline that {b.Name} had begun"
            );
            await SomeWritesAsync(writer);

            b.Start();
            await Eventually.HoldsAsync(
                $"round {round}: {b.Name} streams, and was never called healthy with a row of its own",
                Patience,
                async () =>
                {
                    var isCalledHealthy = await b.Rest.CheckAsync("/replica") == 200;
                    if (isCalledHealthy)
                    {
                        Assert.Equal(
                            "0",
                            await b.QueryAsync($"SELECT count(*) FROM {WriterClient.Table} WHERE id < 0")
                        );
                    }

                    return isCalledHealthy && (await Cluster.StreamingAsync()).Contains(b.Name);
                }
            );
        }

        await AssertOneWriterAtMostAsync();
    }

    /// <summary>So many that the next event comes at another moment each time.</summary>
    private static async Task SomeWritesAsync(WriterClient writer)
    {
        for (var i = Random.Shared.Next(1, 200); i > 0; i--)
        {
            await writer.NextAcknowledgementAsync(Patience);
        }
    }

    private static async Task<int> TimelineAsync(AgentProcess node) =>
        int.Parse(
            (await node.QueryAsync("SELECT substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)"))!,
            NumberStyles.AllowHexSpecifier,
            CultureInfo.InvariantCulture
        );
}
