using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Consul;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Consul;

/// <summary>Tests what an operator can do to the tokens, the sessions and the data of Consul.</summary>
public class ConsulOperatorFaultTests : FaultTestBase
{
    private const string WrongToken = "00000000-dead-beef-0000-000000000000";

    private readonly Dictionary<TestNode, ConsulTestToken> _tokens = [];

    [Fact]
    public async Task KeepsOneWriterAndAllRows_WhenOperatorInterferes()
    {
        await PrepareConsulAsync(useAcls: true);
        await AssertWrongTokenIsRefusedAtStartupAsync(Cluster.Nodes[0]);
        foreach (var node in Cluster.Nodes)
        {
            await ConfigureNewTokenAsync(node);
        }

        await Cluster.StartAgentsAsync();

        await RunFaultAsync("a wrong token is reloaded", ReloadWrongTokenAsync);
        await RunFaultAsync("the primary's token is revoked", RevokeTokenAsync);
        await RunFaultAsync("the primary's session is destroyed", DestroySessionAsync);
        await RunFaultAsync("a snapshot with a former leader is restored (with a switchover)", RestoreSnapshotAsync);

        foreach (var (node, token) in _tokens)
        {
            Assert.Equal(0, CountLogLines(node, token.Secret) + CountLogLines(node, WrongToken));
        }
    }

    private async Task AssertWrongTokenIsRefusedAtStartupAsync(TestNode node)
    {
        ConfigureToken(node, WrongToken);
        node.Start();
        Assert.Equal(1, await node.Agent.WaitForExitAsync(LongTimeout));
        Assert.Contains("the ACL token is unknown", node.ReadLogTail(), StringComparison.Ordinal);
    }

    private async Task ReloadWrongTokenAsync(TestNode leader)
    {
        ConfigureToken(leader, WrongToken);
        leader.Agent.Send(Signal.Hangup);
        await WaitForNewLogAsync(leader, LogId.NewTokenUnverified);
        await AssertStaysWritableAsync(leader);
    }

    private async Task RevokeTokenAsync(TestNode leader)
    {
        await Cluster.Consul.RevokeTokenAsync(_tokens[leader]);
        await WaitForFailoverAsync(leader);
        await WaitForNewLogAsync(leader, LogId.ConsulRequestRejected, "valid token in consul.token");
        await ConfigureNewTokenAsync(leader);
        leader.Agent.Send(Signal.Hangup);
        await WaitForNewLogAsync(leader, LogId.SessionCreated);
    }

    private async Task DestroySessionAsync(TestNode leader)
    {
        await Cluster.Dcs.RevokeLeaseAsync(await Cluster.ReadLeaderKeyAsync());
        await WaitForNewLogAsync(leader, LogId.SessionDestroyed);
    }

    private async Task RestoreSnapshotAsync(TestNode formerLeader)
    {
        var snapshot = Path.Combine(Cluster.RootDirectory, "consul.snapshot");
        await Cluster.Dcs.SaveSnapshotAsync(snapshot);
        var leader = (await WaitForSyncStandbysAsync(1))[0];
        (await Cluster.Ctl.RunAsync(["switchover", "--candidate", leader.Name, "--force"])).EnsureSuccess();
        await Cluster.WaitUntilStreamingAsync(formerLeader, ReactionTimeout);

        await Cluster.Dcs.RestoreSnapshotAsync(snapshot);

        await WaitForNewLogAsync(leader, LogId.DcsRolledBack);
    }

    private async Task ConfigureNewTokenAsync(TestNode node)
    {
        _tokens[node] = await Cluster.Consul.CreateTokenAsync();
        ConfigureToken(node, _tokens[node].Secret);
    }

    private static void ConfigureToken(TestNode node, string token) =>
        node.WriteConfiguration(
            node.Configuration with
            {
                LocalOverrides = new JsonObject { ["consul"] = new JsonObject { ["token"] = token } },
            }
        );
}
