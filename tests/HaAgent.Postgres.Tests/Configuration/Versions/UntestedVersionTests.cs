using System.Text.Json.Nodes;
using HaAgent.Model.Server;
using HaAgent.Postgres.Tests.Provisioning.Replicas;
using HaAgent.Shared.Servers;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Configuration.Versions;

public class UntestedVersionTests
{
    [Fact]
    public async Task WarnsAndRecoversInPlace_WhenMajorVersionIsNewer()
    {
        await using var a = await TestServer.StartPrimaryAsync(change: configuration =>
        {
            var section = configuration["postgresql"]!;
            var directory = (string)section["parameters"]!["unix_socket_directories"]!;
            var script = """[ "$1" = --version ] && exec echo 'postgres (PostgreSQL) 99.1'; exec postgres "$@" """;
            _ = CustomReplicaMethodTests.WriteScript(directory, "future", (string)section["data_dir"]!, script);
            section["bin_name"] = new JsonObject { ["postgres"] = Path.Combine(directory, "future") };
        });
        Assert.Contains("is PostgreSQL 99, and", a.Log.ToString(), StringComparison.Ordinal);
        await a.QueryAsync("CREATE TABLE t AS SELECT 'kept' AS x");

        await a.StopAsync(StopMode.Immediate);
        await Eventually.HoldsAsync(
            "the WAL has been read",
            TestServer.WaitTimeout,
            () => a.Server.Latest.Directory is DataDirectory.Initialized { WalEnd: not null },
            TestServer.Cancellation
        );

        Assert.True(
            a.Server.Latest.Directory is DataDirectory.Initialized { IsCrashedPrimary: true, CrashedWal: null }
        );
        await a.StartAsync(asPrimary: true);
        Assert.Equal("kept", await a.QueryAsync("SELECT x FROM t"));
    }
}
