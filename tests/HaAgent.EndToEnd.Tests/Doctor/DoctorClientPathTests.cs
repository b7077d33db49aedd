using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Doctor;

public class DoctorClientPathTests : DoctorTestBase
{
    [Fact]
    public async Task NamesWhyHaProxyDoesNotLeadToThePrimary()
    {
        await using var haproxy = new HaProxyInstance();
        await PrepareAsync(new ClusterOptions { Nodes = 2, UseWitness = false });
        await Cluster.StartAgentsAsync();
        var leader = await Cluster.WaitForLeaderAsync(LongTimeout);
        await Cluster.WaitForReplicasAsync(1, LongTimeout);

        // At first, the agent knows only the address and a login.
        var settings = Json($$"""{"haagent": {"client_addresses": ["127.0.0.1:{{haproxy.WritePort}}"]} }""");
        settings["haagent"]!["client_authentication"] = new JsonObject
        {
            ["username"] = AgentConfiguration.Superuser,
            ["password"] = leader.Configuration.SuperuserPassword,
        };
        Reload(leader, leader.Configuration with { LocalOverrides = settings });
        await WaitForProblemsAsync("critical client_address_down .*Connection refused");
        await StartHaProxyAsync("/health");
        await WaitForCauseAsync("client_address_replica");

        settings["haagent"]!["haproxy"] = Json(
            $$"""{"sockets": ["{{haproxy.AdminAddress}}"], "backends": {"w": "/primary"} }"""
        );
        Reload(leader, leader.Configuration with { LocalOverrides = settings });
        await WaitForCauseAsync("haproxy_wrong_server");

        await StartHaProxyAsync("/standby-leader");
        await WaitForProblemsAsync(
            "critical haproxy_no_primary .*is DOWN, last check: Layer7 wrong status 503",
            "critical client_address_down .*closed without a response"
        );

        await StartHaProxyAsync("/primary");
        await haproxy.SendAsync($"set server w/pg-{leader.Name} state maint");
        var report = await WaitForCauseAsync("haproxy_no_primary");
        await haproxy.SendAsync(ShellArguments.Split(report.GetCommand("haproxy_no_primary"))[1]);
        Assert.Equal("yes", (await WaitForOnlyProblemsAsync()).GetAnswer("writes"));

        await haproxy.SendAsync("set maxconn frontend w 1");
        await using var client = new Npgsql.NpgsqlConnection($"{leader.ConnectionString};Port={haproxy.WritePort}");
        await client.OpenAsync();
        await WaitForCauseAsync("haproxy_full");

        settings["haagent"]!["haproxy"]!["backends"]!["typo"] = "/replica";
        Reload(leader, leader.Configuration with { LocalOverrides = settings });
        await WaitForProblemsAsync("warning haproxy_push_ineffective .*typo");

        await haproxy.Process.KillAsync();
        await WaitForCauseAsync("haproxy_unreachable");

        Task StartHaProxyAsync(string path) =>
            haproxy.StartAsync(
                haproxy.GlobalSection
                    + HaProxyInstance.FormatListener("w", haproxy.WritePort, path, "inter 300ms", Cluster.Nodes)
            );
    }

    [Fact]
    public async Task ReportsFloatingIpOnWhichPostgresDoesNotListen()
    {
        var skipReason = await TestNetwork.GetUnavailableReasonAsync();
        Assert.SkipWhen(skipReason is not null, skipReason ?? "");
        await using var network = await TestNetwork.CreateAsync(["a"]);
        await PrepareAsync(
            new ClusterOptions
            {
                Nodes = 1,
                Network = network,
                UseFloatingIp = true,
                UseWitness = false,
            }
        );
        var node = Cluster.Nodes[0];
        var faulty = node.Configuration.WithFloatingIp(network.FloatingAddress);
        faulty.LocalOverrides["postgresql"]!.AsObject().Remove("listen");
        node.WriteConfiguration(faulty);
        await Cluster.StartAgentsAsync();

        await WaitForProblemsAsync("critical floating_ip_not_listening .*Connection refused");
        var report = await WaitForCauseAsync("floating_ip_not_listening");
        Assert.Equal("no", report.GetAnswer("writes"));

        node.WriteConfiguration(faulty.WithFloatingIp(network.FloatingAddress));
        await node.StopAsync(LongTimeout);
        node.Start();

        await WaitForAsync(result => result.GetAnswer("writes") == "yes" ? [] : ["the address accepts connections"]);
    }
}
