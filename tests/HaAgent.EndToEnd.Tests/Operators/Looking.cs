using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Operators;

/// <summary>
/// Tests <c>list</c>, <c>topology</c>, <c>dsn</c>, <c>query</c>, <c>history</c>, <c>show-config</c> and <c>version</c>.
/// </summary>
public class Looking(OperatedCluster operated) : OperatorTest(operated)
{
    [Fact]
    [Quick]
    public async Task Shows_the_cluster_as_it_is()
    {
        var wanted = Cluster
            .Nodes.Select(n => $"{n.Name} {(n == Leader ? "Leader running" : "Replica streaming")}")
            .ToList();

        // The list shows the member keys, which lag behind the actual state.
        await Eventually.HoldsAsync("the list shows " + string.Join(", ", wanted), Soon, async () =>
            JsonNode
                .Parse(await SaysAsync(0, "list", "-f", "json"))!
                .AsArray()
                .Select(m => $"{m!["Member"]} {m["Role"]} {m["State"]}")
                .SequenceEqual(wanted)
        );
        Says($"+ {Replica.Name}", await SaysAsync(0, "topology"));
        Assert.Equal($"host=127.0.0.1 port={Leader.Configuration.PostgresPort}\n", await SaysAsync(0, "dsn"));
        Assert.Equal(
            $"host=127.0.0.1 port={Replica.Configuration.PostgresPort}\n",
            await SaysAsync(0, "dsn", "-m", Replica.Name)
        );
        Says("ttl: 20", await SaysAsync(0, "show-config"));
        Says("TL", await SaysAsync(0, "history"));
        Says($"{Other.Name}: Patroni 4.1", await SaysAsync(0, "version", Scope));
        Assert.Equal(
            "pg_is_in_recovery\nTrue\n",
            await QueryAsync("-r", "replica", "-c", "SELECT pg_is_in_recovery()")
        );
    }

    [Fact]
    public async Task Says_what_is_not_there()
    {
        Says("Error: Can not find a suitable member", await SaysAsync(1, "dsn", "-m", "unknown"));
        Says("ERROR, SQLSTATE: 42601", await QueryAsync("-c", "SELEKT 1"));
        Says("No connection to member unknown is available", await QueryAsync("-m", "unknown", "-c", "SELECT 1"));
        Says("(uninitialized)", await SaysAsync(0, "list", "nocluster"));
        Says("is not one of 'pretty'", await SaysAsync(2, "list", "-f", "topology"));
    }

    [Fact]
    public async Task Ends_with_Ctrl_C()
    {
        await using var watching = Cluster.Ctl.Start("list", "-w", "1");
        await watching.HearsAsync("Leader", Soon);
        await InterruptAsync(watching);

        // The query must be canceled on the server too, or it would keep running without a client.
        await using var asking = Cluster.Ctl.Start([.. Query, "-c", "SELECT pg_sleep(600)"]);
        await Eventually.HoldsAsync("the statement runs", Soon, async () => await SleepersAsync() == "1");
        await InterruptAsync(asking);
        await Eventually.HoldsAsync("the statement has ended", Soon, async () => await SleepersAsync() == "0");
    }

    [Fact]
    public async Task Ends_by_itself_when_the_store_hangs()
    {
        Cluster.Store.Members[0].Freeze();
        try
        {
            var said = await Task.WhenAll(
                SaysAsync(1, "list"),
                SaysAsync(1, "topology"),
                SaysAsync(1, "dsn"),
                SaysAsync(1, "history"),
                SaysAsync(1, "show-config"),
                SaysAsync(1, "version", Scope),
                QueryAsync(1, "-c", "SELECT 1")
            );
            Assert.All(said, text => Says("Error: ", text));
        }
        finally
        {
            Cluster.Store.Members[0].Thaw();
        }

        await Cluster.WaitForLeaderAsync(Leader, Patience); // an outage shorter than the TTL changes nothing
    }

    private string[] Query => ["query", "-U", AgentConfiguration.Superuser, "-d", "postgres"];

    private Task<string> QueryAsync(params string[] words) => QueryAsync(0, words);

    private Task<string> QueryAsync(int exitCode, params string[] words) => SaysAsync(exitCode, [.. Query, .. words]);

    private Task<string?> SleepersAsync() =>
        Leader.QueryAsync(
            "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'SELECT pg_sleep(600)%' AND state = 'active'"
        );
}
