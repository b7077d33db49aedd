using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

/// <summary>A file with an <c>etcd</c> section, beside an etcd in which a cluster may live by the old v2 protocol.</summary>
public class An_etcd_section_of_old : ClusterTest
{
    [Fact]
    public async Task Begins_no_second_cluster_beside_one_that_lives_by_the_old_protocol_and_lets_it_be_moved()
    {
        using var folder = TempFolder.Create("v2");
        await using var etcd = await EtcdServers.StartAsync(new() { AnswersV2 = true, Folder = folder.Path });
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
        Assert.False(Directory.Exists(node.DataDirectory), "it has begun a data directory");

        // Nothing there any more: the section serves, through the v3 protocol.
        await RemoveAsync(etcd);
        var said = CountInLog(node, "served through etcd's v3 protocol");
        await Cluster.StartAgentsAsync(TestContext.Current.CancellationToken);
        await using var writer = Cluster.StartWriter(Pace);
        await writer.NextAcknowledgementAsync(Soon);
        Assert.Equal(said + 1, CountInLog(node, "served through etcd's v3 protocol"));

        // Somebody else's keys appear: an agent that comes back to its own primary goes on with it.
        await SetAsync(etcd, "leader", "x");
        await node.KillAgentAsync();
        node.Start();
        await Cluster.WaitForLeaderAsync(node, Soon);
        await writer.NextAcknowledgementAsync(Soon);
        Assert.Equal("", writer.Disturbance);

        // The same server as if it had been led by the old protocol: no lease of ours, no key in v3.
        Assert.Equal(0, (await Cluster.Ctl.RunAsync(["pause", "--wait"])).ExitCode);
        await node.StopAsync(Patience);
        await EtcdCtl.RunAsync(etcd.Hosts, "del", "--prefix", "/service/");
        var postmaster = node.PostmasterPid();
        File.Delete(node.DataDirectory + ".haagent-postmaster.log"); // as if another agent had started it

        // Nor does it begin a cluster around that server while etcd is silent and nobody knows.
        const string Unclear = "it is not clear whether this cluster lives in etcd's old v2 protocol";
        await etcd.KillAllAsync();
        node.Start();
        await Eventually.HoldsAsync(
            "the agent says what it waits for",
            Patience,
            () => CountInLog(node, Unclear) > 0,
            TestContext.Current.CancellationToken
        );
        etcd.StartAll();
        await AssertRefusedAsync(node);
        Assert.Empty(await etcd.ReadAllAsync("/service/"));
        await AssertWritableAsync(node.Name);

        // As the message says.
        node.WriteConfiguration(node.Configuration with { MoreLocal = Section("etcd3", etcd) });
        node.Start();
        await Cluster.WaitForLeaderAsync(node, Patience);

        // The tool finds members and the pause by their keys, which come back a turn after the leader's.
        string[] needed = ["/service/batman/config", "/service/batman/members/" + node.Name];
        await Eventually.HoldsAsync(
            "the store knows the node and the configuration",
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
