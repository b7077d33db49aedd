using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Settings;

/// <summary>Tests files, mounts and permissions that differ from those of a new host.</summary>
public class HostConfigurationTests : ClusterTestBase
{
    [Fact]
    public async Task RewritesPgHba_WhenItIsAMountedFile()
    {
        await RequireMountNamespacesAsync();
        var node = await StartAsync(new ClusterOptions { Nodes = 1, UseWitness = false });
        var path = Path.Combine(node.DataDirectory, "pg_hba.conf");
        var rules = new JsonArray("local all all trust", "host all all all trust", "host all intruder all reject");
        await node.KillHostAsync();
        Configure(node, new() { ["pg_hba"] = rules });

        node.Start(wrapper: ["unshare", "-m", "sh", "-c", """mount --bind "$0" "$0" && exec "$@" """, path]);

        await Cluster.WaitForLeaderAsync(LongTimeout);
        Assert.Equal("host all intruder all reject", File.ReadLines(path).Last());
    }

    [Fact]
    public async Task UsesThePasswordForLocalhost_OnTheDefaultSocket()
    {
        var node = await StartAsync(new ClusterOptions { Nodes = 1, UseWitness = false });
        var path = Path.Combine(node.RootDirectory, "passwords");
        await node.QueryAsync($"COPY (SELECT 'localhost:*:*:postgres:from-file') TO PROGRAM 'cat >{path}'");
        await node.QueryAsync("ALTER ROLE postgres PASSWORD 'from-file'");
        await node.KillHostAsync();
        var section = new JsonObject
        {
            ["use_unix_socket"] = true,
            ["parameters"] = new JsonObject { ["unix_socket_directories"] = "/tmp" },
            ["pg_hba"] = new JsonArray("local all all md5", "host all all all trust"),
            ["authentication"] = new JsonObject { ["superuser"] = new JsonObject { ["password"] = null } },
        };
        Configure(node, section);

        node.Start(environment: new Dictionary<string, string?> { ["PGPASSFILE"] = path });

        await Cluster.WaitForLeaderAsync(LongTimeout);
        await Eventually.HoldsAsync("the agent is logged in through the socket", ShortTimeout, async () =>
            await node.QueryAsync("SELECT count(*) FROM pg_stat_activity WHERE client_port = -1") != "0"
        );
    }

    [Fact]
    public async Task AdoptsARunningPrimary_ThatItCouldNotStart()
    {
        var node = await StartAsync(new ClusterOptions { Nodes = 1, UseWitness = false });
        var postmaster = node.FindPostmasterPid();
        Configure(node, new() { ["bin_name"] = new JsonObject { ["initdb"] = "missing" } });

        await node.KillAgentAsync();
        node.Start();

        await Cluster.WaitForLeaderAsync(node, LongTimeout);
        Assert.Equal(postmaster, node.FindPostmasterPid());
        Assert.NotEqual(0, CountLogLines(node, "does not contain 'missing'"));
    }

    [Fact]
    public async Task RemovesOnlyRejectedModeBits_AtEveryStart()
    {
        var node = await StartAsync(new ClusterOptions { Nodes = 1, UseWitness = false });
        await node.StopAsync(LongTimeout);
        var volume = node.DataDirectory;
        Configure(node, new() { ["data_dir"] = Directory.CreateSymbolicLink(volume + "-link", volume).FullName });
        var file = Path.Combine(volume, "PG_VERSION");
        File.SetUnixFileMode(file, ParseMode("660"));
        File.SetUnixFileMode(volume, ParseMode("2775"));

        node.Start();
        await Cluster.WaitForLeaderAsync(node, LongTimeout);
        Assert.Equal(ParseMode("2750"), File.GetUnixFileMode(volume));

        File.SetUnixFileMode(volume, ParseMode("720"));
        node.KillPostgres();
        await Eventually.HoldsAsync("the server has restarted", LongTimeout, node.IsWritableAsync);
        Assert.Equal(ParseMode("700"), File.GetUnixFileMode(volume));
        Assert.Equal(ParseMode("660"), File.GetUnixFileMode(file));

        static UnixFileMode ParseMode(string octal) => (UnixFileMode)Convert.ToInt32(octal, 8);
    }

    private static void Configure(TestNode node, JsonObject section) =>
        node.WriteConfiguration(node.Configuration with { LocalOverrides = new() { ["postgresql"] = section } });
}
