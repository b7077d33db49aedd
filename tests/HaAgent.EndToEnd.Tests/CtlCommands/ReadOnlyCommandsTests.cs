using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.CtlCommands;

/// <summary>
/// Tests <c>list</c>, <c>topology</c>, <c>dsn</c>, <c>query</c>, <c>history</c>, <c>show-config</c> and <c>version</c>.
/// </summary>
public class ReadOnlyCommandsTests(SharedClusterFixture fixture) : SharedClusterTestBase(fixture)
{
    [Fact]
    [Extended]
    public async Task ShowsCurrentClusterState()
    {
        var expected = Cluster
            .Nodes.Select(n => $"{n.Name} {(n == Leader ? "Leader running" : "Replica streaming")}")
            .ToList();

        // The list shows the member keys, which lag behind the actual state.
        await Eventually.HoldsAsync("the list shows " + string.Join(", ", expected), ShortTimeout, async () =>
            JsonNode
                .Parse(await RunCtlAsync(0, "list", "-f", "json"))!
                .AsArray()
                .Select(m => $"{m!["Member"]} {m["Role"]} {m["State"]}")
                .SequenceEqual(expected)
        );
        AssertContains($"+ {Replica.Name}", await RunCtlAsync(0, "topology"));
        Assert.Equal($"host=127.0.0.1 port={Leader.Configuration.PostgresPort}\n", await RunCtlAsync(0, "dsn"));
        Assert.Equal(
            $"host=127.0.0.1 port={Replica.Configuration.PostgresPort}\n",
            await RunCtlAsync(0, "dsn", "-m", Replica.Name)
        );
        AssertContains("ttl: 20", await RunCtlAsync(0, "show-config"));
        AssertContains("TL", await RunCtlAsync(0, "history"));
        AssertContains($"{OtherReplica.Name}: Patroni 4.1", await RunCtlAsync(0, "version", Scope));
        AssertContains(" (HaAgent ", await RunCtlAsync(0, "version", Scope));
        AssertContains("| HaAgent ", await RunCtlAsync(0, "list", "--extended"));
        Assert.Equal(
            "pg_is_in_recovery\nTrue\n",
            await RunQueryCommandAsync("-r", "replica", "-c", "SELECT pg_is_in_recovery()")
        );
    }

    [Fact]
    public async Task ReportsUnknownMembersAndInvalidArguments()
    {
        AssertContains("Error: Can not find a suitable member", await RunCtlAsync(1, "dsn", "-m", "unknown"));
        AssertContains("ERROR, SQLSTATE: 42601", await RunQueryCommandAsync(1, "-c", "SELEKT 1"));
        AssertContains(
            "No connection to member unknown is available",
            await RunQueryCommandAsync(1, "-m", "unknown", "-c", "SELECT 1")
        );
        AssertContains("(uninitialized)", await RunCtlAsync(1, "list", "nocluster"));
        AssertContains("is not one of 'pretty'", await RunCtlAsync(2, "list", "-f", "topology"));
    }

    [Fact]
    public async Task ExitsOnCtrlC()
    {
        await using var watching = Cluster.Ctl.Start("list", "-w", "1");
        await watching.WaitForOutputAsync("Leader", ShortTimeout);
        await InterruptAsync(watching);

        // The query must be canceled on the server too, or it would keep running without a client.
        await using var querying = Cluster.Ctl.Start([.. QueryArguments, "-c", "SELECT pg_sleep(600)"]);
        await Eventually.HoldsAsync("the statement runs", ShortTimeout, async () =>
            await CountSleepingQueriesAsync() == "1"
        );
        await InterruptAsync(querying);
        await Eventually.HoldsAsync("the statement has ended", ShortTimeout, async () =>
            await CountSleepingQueriesAsync() == "0"
        );
    }

    [Fact]
    public async Task TimesOut_WhenDcsHangs()
    {
        Cluster.Dcs.Members[0].Freeze();
        try
        {
            var outputs = await Task.WhenAll(
                RunCtlAsync(1, "list"),
                RunCtlAsync(1, "topology"),
                RunCtlAsync(1, "dsn"),
                RunCtlAsync(1, "history"),
                RunCtlAsync(1, "show-config"),
                RunCtlAsync(1, "version", Scope),
                RunQueryCommandAsync(1, "-c", "SELECT 1")
            );
            Assert.All(outputs, text => AssertContains("Error: ", text));
        }
        finally
        {
            Cluster.Dcs.Members[0].Thaw();
        }

        await Cluster.WaitForLeaderAsync(Leader, LongTimeout); // an outage shorter than the TTL changes nothing
    }

    private string[] QueryArguments => ["query", "-U", AgentConfiguration.Superuser, "-d", "postgres"];

    private Task<string> RunQueryCommandAsync(params string[] arguments) => RunQueryCommandAsync(0, arguments);

    private Task<string> RunQueryCommandAsync(int exitCode, params string[] arguments) =>
        RunCtlAsync(exitCode, [.. QueryArguments, .. arguments]);

    private Task<string?> CountSleepingQueriesAsync() =>
        Leader.QueryAsync(
            "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'SELECT pg_sleep(600)%' AND state = 'active'"
        );
}
