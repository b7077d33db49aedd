using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Lifecycle;

/// <summary>
/// The agents have a name server that never responds, and consult their own <c>/etc/hosts</c> after it. Each lookup
/// therefore takes five seconds.
/// </summary>
public class NameServerFailureTests : ClusterTestBase
{
    private const string MountFiles =
        """for f in hosts resolv.conf nsswitch.conf; do mount --bind "$0/$f" /etc/$f; done; exec "$@" """;

    private string[] Wrapper => ["unshare", "-m", "sh", "-ec", MountFiles, Cluster.RootDirectory];

    [Fact]
    public async Task StartsAndKeepsPrimary_WhenLookupsAreSlowAndThenFail()
    {
        await RequireMountNamespacesAsync();
        var address = new IPAddress([127, 53, (byte)(Environment.ProcessId >> 8), (byte)Environment.ProcessId]);
        using var deadServer = new UdpClient(new IPEndPoint(address, 53));
        var first = await StartAsync(
            new ClusterOptions
            {
                Nodes = 2,
                DcsOverrides = new() { ["failsafe_mode"] = true },
            }
        );
        await Cluster.Nodes.Single(node => node != first).StopAsync(LongTimeout);
        await first.StopAsync(LongTimeout);
        WriteFile("resolv.conf", $"nameserver {address}\nsearch .\noptions timeout:5 attempts:1");
        WriteFile("nsswitch.conf", "passwd: files\ngroup: files\nhosts: dns files");

        // The DCS is not at the address that the agents get first.
        WriteFile("hosts", "127.0.0.2 dcs.test\n127.0.0.1 a.test b.test localhost");
        foreach (var node in Cluster.Nodes)
        {
            node.WriteConfiguration(UseHostNames(node.Configuration));
            node.Start(wrapper: Wrapper);
        }

        await Eventually.HoldsAsync("the agent logs the socket error", LongTimeout, () =>
            CountLogLines(Cluster.Nodes[0], "Connection refused") > 0
        );
        WriteFile("hosts", "127.0.0.1 dcs.test a.test b.test localhost");
        var leader = await Cluster.WaitForLeaderAsync(LongTimeout);
        await leader.WaitForLogAsync(LongTimeout, LogId.DnsProblem, "dcs.test is slow");
        await Cluster.WaitForReplicasAsync(1, LongTimeout);

        // The other member reaches the leader's API and server within the timeouts of these checks.
        var doctor = await CommandRunner.RunAsync(
            Wrapper[0],
            [.. Wrapper[1..], AgentBinaries.Ctl, "-c", leader.ConfigurationFile, "doctor", "-f", "json"],
            LongTimeout
        );
        Assert.Matches("dns_lookup .*: the DNS lookup of a.test is slow", $"{DoctorResult.Parse(doctor)}");
        Assert.DoesNotMatch(
            " (peer_unreachable|upstream_unreachable|replication_login) ",
            string.Join('\n', DoctorResult.Parse(doctor).Problems)
        );

        var postmaster = leader.FindPostmasterPid();
        WriteFile("hosts", "127.0.0.1 a.test b.test localhost");
        await Cluster.Dcs.KillAllAsync();
        await Eventually.HoldsAsync("the status names DNS", LongTimeout, async () =>
            (await leader.GetPublishedStatusAsync()).ToJsonString().Contains("DNS lookup", StringComparison.Ordinal)
        );
        Cluster.Dcs.StartAll();
        await Eventually.HoldsAsync("the leader writes to the last known address", LongTimeout, async () =>
            (await leader.Rest.PatchConfigAsync(new() { ["note"] = 1 })).StatusCode == 200
        );
        Assert.Equal(postmaster, leader.FindPostmasterPid());
        await AssertNoSplitBrainAsync();
    }

    [Fact]
    public async Task StreamsFromTheNewLeader_WhenItsNameNoLongerResolves()
    {
        await RequireMountNamespacesAsync();
        await PrepareAsync(new ClusterOptions { Nodes = 2 });

        // Nothing listens at this address, so a name that is not in the file fails at once.
        WriteFile("resolv.conf", "nameserver 127.54.0.1");
        WriteFile("nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns");
        WriteFile("hosts", "127.0.0.1 dcs.test a.test b.test localhost");
        foreach (var node in Cluster.Nodes)
        {
            node.WriteConfiguration(UseHostNames(node.Configuration));
            node.Start(wrapper: Wrapper);
        }

        await Cluster.WaitForReplicasAsync(1, LongTimeout);
        WriteFile("hosts", "127.0.0.1 localhost");
        var leader = await Cluster.WaitForLeaderAsync(LongTimeout);
        var candidate = Cluster.Nodes.Single(node => node != leader);
        await leader.WaitForLogAsync(LongTimeout, LogId.DnsProblem, $"{candidate.Name}.test failed");

        await Cluster.SwitchOverAsync(LongTimeout);

        await Cluster.WaitForReplicasAsync(1, LongTimeout);
    }

    /// <summary>Connects the agent to the DCS server, because a Consul client agent would survive it.</summary>
    private AgentConfiguration UseHostNames(AgentConfiguration node) =>
        node with
        {
            DcsSection = JsonNode
                .Parse(
                    Cluster
                        .Dcs.BuildAgentSection(nodeName: "")
                        .ToJsonString()
                        .Replace("127.0.0.1", "dcs.test", StringComparison.Ordinal)
                )!
                .AsObject(),
            LocalOverrides = new()
            {
                ["restapi"] = new JsonObject { ["connect_address"] = $"{node.Name}.test:{node.RestPort}" },
                ["postgresql"] = new JsonObject
                {
                    ["use_unix_socket"] = true,
                    ["connect_address"] = $"{node.Name}.test:{node.PostgresPort}",
                },
            },
        };

    private void WriteFile(string name, string content) =>
        File.WriteAllText(Path.Join(Cluster.RootDirectory, name), content + "\n");
}
