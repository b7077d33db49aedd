using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Consul;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Deployment;

/// <summary>
/// Runs a cluster on Consul with the ACL policy and the service registration of docs/configure/consul.md.
/// </summary>
public class ConsulDeploymentTests : ClusterTestBase
{
    private ConsulServer Agent => Cluster.Consul.Members[0];

    /// <remarks>The checks never run, so the agents alone must keep the DNS records correct.</remarks>
    [Fact]
    public async Task DnsFollowsSwitchoverFencingAndShutdown_WithTheDocumentedPolicy()
    {
        await using var consul = await ConsulServers.StartAsync(new ConsulSetup { UseAcls = true });
        await consul.AllowDnsAsync();
        var token = await consul.CreateTokenAsync(ReadDocumentedPolicy());
        var first = await StartAsync(
            new ClusterOptions
            {
                Scope = "demo",
                Nodes = 2,
                TtlSeconds = 60, // A restart in place must fit into the lease, also on a loaded machine.
                SharedDcs = consul,
                LocalOverrides = BuildSection(token),
            }
        );
        var second = Cluster.Nodes.Single(node => node != first);
        await WaitForDnsAsync("primary", first);
        await WaitForDnsAsync("replica", second);
        await AssertRestartInPlaceKeepsServiceAsync(first);
        await AssertValidationUsesStoredTtlAsync(first);

        // The switchover proves that the agents, and the services that they registered, use the reloaded token.
        var nextToken = await consul.CreateTokenAsync(ReadDocumentedPolicy());
        await ReloadAllAsync(nextToken);
        await consul.RevokeTokenAsync(token);
        string[] switchover = ["-d", $"consul://{Agent.Endpoint}", "switchover", "--candidate", second.Name, "--force"];
        (await Cluster.Ctl.RunAsync(switchover)).EnsureSuccess();
        await WaitForDnsAsync("primary", second);
        await WaitForDnsAsync("replica", first);

        Assert.Equal(0, await first.StopAsync(LongTimeout));
        Assert.Empty(await Agent.ResolvePortsAsync("replica.demo.service.consul"));

        // Without access to the keys, the primary is fenced. It can still update its service.
        await ReplacePolicyAsync(
            nextToken,
            """service "demo" { policy = "write" } node_prefix "" { policy = "read" }"""
        );
        await WaitForDnsAsync("primary");
        await Eventually.HoldsAsync("the primary is fenced", LongTimeout, async () => !await second.IsWritableAsync());

        await AssertNoSplitBrainAsync();
        var log = string.Join('\n', Cluster.Nodes.SelectMany(node => node.ReadAgentLog()));
        Assert.DoesNotMatch($"{token.Secret}|{nextToken.Secret}", log);
        Assert.All(Cluster.Nodes, node => node.AssertNotLogged(LogId.ServiceNotInCatalog));
    }

    private static string ReadDocumentedPolicy()
    {
        var page = File.ReadAllText(Path.Join(Checkout.RootDirectory, "docs/configure/consul.md"));
        return page.Split("```hcl\n").Select(block => block.Split("```")[0]).Skip(1).Single(IsPolicy);

        static bool IsPolicy(string block) => block.Contains("key_prefix", StringComparison.Ordinal);
    }

    private static JsonObject BuildSection(ConsulTestToken token) =>
        new()
        {
            ["consul"] = new JsonObject
            {
                ["token"] = token.Secret,
                ["register_service"] = true,
                ["service_check_interval"] = "99999h",
            },
        };

    private static async Task AssertRestartInPlaceKeepsServiceAsync(TestNode node)
    {
        await TestCluster.WaitForCyclesAsync(node, 1, LongTimeout);
        var registrations = node.CountLogged(LogId.ServiceRegistered, "passing");
        var removals = node.CountLogged(LogId.ServiceDeregistered);

        Assert.True(node.Agent.Send(Signal.User2));

        await Eventually.HoldsAsync("the new agent registers", LongTimeout, () =>
            node.CountLogged(LogId.ServiceRegistered, "passing") > registrations
        );
        Assert.Equal(removals, node.CountLogged(LogId.ServiceDeregistered));
    }

    private async Task AssertValidationUsesStoredTtlAsync(TestNode node)
    {
        string[] arguments = ["--validate-config", "-i", node.ConfigurationFile];
        var before = await CommandRunner.RunAsync(AgentBinaries.Agent, arguments, LongTimeout);
        Assert.DoesNotContain("consul", before.Err, StringComparison.OrdinalIgnoreCase);

        (await Cluster.Ctl.RunAsync(["edit-config", "--force", "-s", "ttl=18"])).EnsureSuccess();
        var after = await CommandRunner.RunAsync(AgentBinaries.Agent, arguments, LongTimeout);
        Assert.Matches("warning: ttl = '18': .* is 10 s, .* only after 20 s", after.Err);
    }

    private async Task ReloadAllAsync(ConsulTestToken token)
    {
        foreach (var node in Cluster.Nodes)
        {
            node.WriteConfiguration(node.Configuration with { LocalOverrides = BuildSection(token) });
        }

        (await Cluster.Ctl.RunAsync(["reload", "--force", Cluster.Scope])).EnsureSuccess();
        await Eventually.HoldsAsync("all agents use the new token", LongTimeout, () =>
            Cluster.Nodes.All(node => node.HasLogged(LogId.NewTokenInUse))
        );
    }

    private async Task ReplacePolicyAsync(ConsulTestToken token, string rules)
    {
        var link = (await Agent.Api.GetAsync($"acl/token/{token.AccessorId}"))!["Policies"]![0]!;
        var policy = new JsonObject { ["Name"] = (string?)link["Name"], ["Rules"] = rules };
        await Agent.Api.PutAsync($"acl/policy/{(string?)link["ID"]}", policy.ToJsonString());
    }

    private Task<TimeSpan> WaitForDnsAsync(string tag, params TestNode[] nodes) =>
        Eventually.HoldsAsync(
            $"{tag} resolves to [{string.Join(", ", nodes.Select(n => n.Name))}]",
            LongTimeout,
            async () =>
                (await Agent.ResolvePortsAsync($"{tag}.demo.service.consul")).SequenceEqual(
                    nodes.Select(node => node.Configuration.PostgresPort)
                )
        );
}
