using System.Text;
using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Etcd;

namespace HaAgent.EndToEnd.Tests.DcsFailures;

/// <summary>
/// Tests a configuration that has an <c>etcd</c> section instead of <c>etcd3</c>. Patroni uses the v2 API for such a
/// section, so a Patroni cluster may exist in the v2 key space, where a v3 client does not see it.
/// </summary>
public class EtcdV2MigrationTests : ClusterTestBase
{
    [Fact]
    public async Task RefusesToBootstrapBesideV2Cluster_AndAllowsMigrationToV3()
    {
        using var directory = TempDirectory.Create("v2");
        await using var etcd = await EtcdServers.StartAsync(
            new EtcdSetup { EnableV2Api = true, RootDirectory = directory.Path }
        );
        await PrepareAsync(
            new ClusterOptions
            {
                Nodes = 1,
                SharedDcs = etcd,
                LocalOverrides = BuildEtcdSection("etcd", etcd),
            }
        );
        var node = Cluster.Nodes[0];
        await SetV2KeyAsync(etcd, "leader", "x");
        await SetV2KeyAsync(etcd, "initialize", "7000000000000000001");
        var revision = await etcd.GetRevisionAsync();
        node.Start();
        await AssertRefusedAsync(node);
        Assert.Equal(revision, await etcd.GetRevisionAsync());
        Assert.False(Directory.Exists(node.DataDirectory), "The agent has created a data directory.");

        // Without v2 keys, the agent accepts the section and uses the v3 API.
        await DeleteV2KeysAsync(etcd);
        var noticesBefore = node.CountLogged(LogId.ConfigurationNotice, "v3 API");
        await Cluster.StartAgentsAsync(TestContext.Current.CancellationToken);
        await using var writer = Cluster.StartWriter(WriteInterval);
        await writer.WaitForCommitAsync(ShortTimeout);
        Assert.Equal(noticesBefore + 1, node.CountLogged(LogId.ConfigurationNotice, "v3 API"));

        // If v2 keys appear later, a restarted agent keeps managing the primary that HaAgent started.
        await SetV2KeyAsync(etcd, "leader", "x");
        await node.KillAgentAsync();
        node.Start();
        await Cluster.WaitForLeaderAsync(node, ShortTimeout);
        await writer.WaitForCommitAsync(ShortTimeout);
        Assert.Equal("", writer.FirstFailure);

        // Make the server look as if Patroni had managed it through the v2 API: no lease and no v3 keys.
        Assert.Equal(0, (await Cluster.Ctl.RunAsync(["pause", "--wait"])).ExitCode);
        await node.StopAsync(LongTimeout);
        await EtcdCtl.RunAsync(etcd.Hosts, "del", "--prefix", "/service/");
        var postmaster = node.FindPostmasterPid();
        // This file would show that HaAgent started the server.
        File.Delete(node.DataDirectory + ".haagent-postmaster.log");

        // While etcd is unavailable, the agent cannot check for v2 keys, so it must not create a cluster either.
        await etcd.KillAllAsync();
        node.Start();
        await node.WaitForLogAsync(LongTimeout, LogId.EtcdV2CheckWaiting);
        etcd.StartAll();
        await AssertRefusedAsync(node);
        Assert.Empty(await etcd.ReadAllAsync("/service/"));
        await AssertWritableAsync(node.Name);

        // Follow the advice in the error message and rename the section.
        node.WriteConfiguration(node.Configuration with { LocalOverrides = BuildEtcdSection("etcd3", etcd) });
        node.Start();
        await Cluster.WaitForLeaderAsync(node, LongTimeout);

        // haagentctl needs the member key and the config key, which are written one cycle after the leader key.
        string[] needed = ["/service/batman/config", "/service/batman/members/" + node.Name];
        await Eventually.HoldsAsync(
            "the DCS has the member key and the config key",
            LongTimeout,
            async () => (await etcd.ReadAllAsync("/service/")).Keys.Intersect(needed).Count() == needed.Length,
            TestContext.Current.CancellationToken
        );
        var resumed = await Cluster.Ctl.RunAsync(["resume", "--wait"]);
        Assert.True(resumed.ExitCode == 0, resumed.ToString());
        await writer.WaitForCommitAsync(ShortTimeout);
        Assert.Equal(postmaster, node.FindPostmasterPid());
        Assert.Equal("", writer.FirstFailure);
        await AssertNoRowsLostAsync(writer, node);
    }

    private static async Task AssertRefusedAsync(TestNode node)
    {
        Assert.Equal(1, await node.Agent.WaitForExitAsync(LongTimeout));
        Assert.Contains(
            "etcd: this cluster has keys in the etcd v2 API (",
            node.ReadLogTail(),
            StringComparison.Ordinal
        );
    }

    private static JsonObject BuildEtcdSection(string name, EtcdServers etcd) =>
        new()
        {
            ["etcd3"] = null,
            [name] = new JsonObject { ["hosts"] = etcd.Hosts },
        };

    private static Task SetV2KeyAsync(EtcdServers etcd, string key, string value) =>
        SendV2RequestAsync(etcd, HttpMethod.Put, "/" + key, "value=" + value);

    private static Task DeleteV2KeysAsync(EtcdServers etcd) =>
        SendV2RequestAsync(etcd, HttpMethod.Delete, "?recursive=true", "");

    private static async Task SendV2RequestAsync(EtcdServers etcd, HttpMethod method, string key, string body)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var request = new HttpRequestMessage(
            method,
            new Uri($"{etcd.Members[0].ClientUrl}/v2/keys/service/batman{key}")
        )
        {
            Content = new StringContent(body, Encoding.ASCII, "application/x-www-form-urlencoded"),
        };
        (await http.SendAsync(request, TestContext.Current.CancellationToken)).EnsureSuccessStatusCode();
    }
}
