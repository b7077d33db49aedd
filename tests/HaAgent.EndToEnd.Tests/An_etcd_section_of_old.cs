using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>
/// The configuration has an <c>etcd</c> section instead of <c>etcd3</c>, so a Patroni cluster may exist in the v2 key
/// space of the same etcd.
/// </summary>
public class An_etcd_section_of_old : ClusterTest
{
    [Fact]
    public async Task Begins_no_second_cluster_beside_one_that_lives_by_the_old_protocol_and_lets_it_be_moved()
    {
        using var folder = TempFolder.Create("v2");
        await using var etcd = await EtcdServers.StartAsync(new EtcdSetup { AnswersV2 = true, Folder = folder.Path });
        await PrepareAsync(
            new ClusterOptions
            {
                Nodes = 1,
                Store = etcd,
                MoreLocal = Section("etcd", etcd),
            }
        );
        var node = Cluster.Nodes[0];
        await SetAsync(etcd, "leader", "x");
        await SetAsync(etcd, "initialize", "7000000000000000001");
        var revision = await etcd.RevisionAsync();
        node.Start();
        await AssertRefusedAsync(node);
        Assert.Equal(revision, await etcd.RevisionAsync());
        Assert.False(Directory.Exists(node.DataDirectory), "The agent has created a data directory.");

        // Without v2 keys, the agent accepts the section and uses the v3 API.
        await RemoveAsync(etcd);
        var said = CountInLog(node, "served through etcd's v3 protocol");
        await Cluster.StartAgentsAsync(TestContext.Current.CancellationToken);
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);
        Assert.Equal(said + 1, CountInLog(node, "served through etcd's v3 protocol"));

        // v2 keys appear later. A restarted agent keeps managing its own primary.
        await SetAsync(etcd, "leader", "x");
        await node.KillAgentAsync();
        node.Start();
        await Cluster.WaitForLeaderAsync(node, Soon);
        await writer.NextAcknowledgementAsync(Soon);
        Assert.Equal("", writer.Disturbance);

        // Make the server look as if Patroni had managed it through the v2 API: no lease and no v3 keys.
        Assert.Equal(0, (await Cluster.Ctl.RunAsync(["pause", "--wait"])).ExitCode);
        await node.StopAsync(Patience);
        await EtcdCtl.RunAsync(etcd.Hosts, "del", "--prefix", "/service/");
        var postmaster = node.PostmasterPid();
        File.Delete(node.DataDirectory + ".haagent-postmaster.log"); // shows that HaAgent started the server

        // While etcd is unavailable, the agent cannot check for v2 keys, so it must not create a cluster either.
        const string Unclear = "it is not clear whether this cluster lives in etcd's old v2 protocol";
        await etcd.KillAllAsync();
        node.Start();
        await Eventually.HoldsAsync(
            "the agent logs what it is waiting for",
            Patience,
            () => CountInLog(node, Unclear) > 0,
            TestContext.Current.CancellationToken
        );
        etcd.StartAll();
        await AssertRefusedAsync(node);
        Assert.Empty(await etcd.ReadAllAsync("/service/"));
        await AssertWritableAsync(node.Name);

        // Follow the advice in the error message and rename the section.
        node.WriteConfiguration(node.Configuration with { MoreLocal = Section("etcd3", etcd) });
        node.Start();
        await Cluster.WaitForLeaderAsync(node, Patience);

        // haagentctl needs the member key and the config key, which are written one cycle after the leader key.
        string[] needed = ["/service/batman/config", "/service/batman/members/" + node.Name];
        await Eventually.HoldsAsync(
            "the DCS has the member key and the config key",
            Patience,
            async () => (await etcd.ReadAllAsync("/service/")).Keys.Intersect(needed).Count() == needed.Length,
            TestContext.Current.CancellationToken
        );
        var resumed = await Cluster.Ctl.RunAsync(["resume", "--wait"]);
        Assert.True(resumed.ExitCode == 0, resumed.ToString());
        await writer.NextAcknowledgementAsync(Soon);
        Assert.Equal(postmaster, node.PostmasterPid());
        Assert.Equal("", writer.Disturbance);
        await AssertNothingLostAsync(writer, node);
    }

    private static async Task AssertRefusedAsync(AgentProcess node)
    {
        Assert.Equal(1, await node.Agent.WaitForExitAsync(Patience));
        Assert.Contains(
            "etcd: this etcd holds the cluster's keys in its old v2 protocol (",
            node.LastLog(),
            StringComparison.Ordinal
        );
    }

    private static int CountInLog(AgentProcess node, string text) =>
        File.ReadLines(node.LogFile).Count(line => line.Contains(text, StringComparison.Ordinal));

    private static JsonObject Section(string name, EtcdServers etcd) =>
        new()
        {
            ["etcd3"] = null,
            [name] = new JsonObject { ["hosts"] = etcd.Hosts },
        };

    private static Task SetAsync(EtcdServers etcd, string key, string value) =>
        SendAsync(etcd, HttpMethod.Put, "/" + key, "value=" + value);

    private static Task RemoveAsync(EtcdServers etcd) => SendAsync(etcd, HttpMethod.Delete, "?recursive=true", "");

    private static async Task SendAsync(EtcdServers etcd, HttpMethod method, string key, string body)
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
