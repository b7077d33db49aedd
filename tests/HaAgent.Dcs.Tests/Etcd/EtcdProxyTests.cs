using System.Text.Json.Nodes;
using HaAgent.Dcs.Tests.Support;
using HaAgent.Model.Cluster;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Processes;

namespace HaAgent.Dcs.Tests.Etcd;

/// <summary>Tests the two proxies that come with etcd.</summary>
[Slow]
public sealed class EtcdProxyTests
{
    [Fact]
    public async Task RefusesGrpcProxyByName()
    {
        await using var etcd = await EtcdServers.StartAsync();
        using var directory = TempDirectory.Create("proxy");
        var address = $"127.0.0.1:{Ports.Lease()}";
        await using var proxy = Start("grpc-proxy", address, etcd, directory);
        await using var agent = EtcdTestAgent.Start("a", address, section: new() { ["use_proxies"] = true });

        await Eventually.HoldsAsync(
            "the agent names the proxy",
            EtcdTestAgent.WaitTimeout,
            () => agent.Dcs.ConfigurationError?.Message.Contains("grpc-proxy", StringComparison.Ordinal) == true,
            EtcdTestAgent.Cancellation
        );
        Assert.IsType<DcsReading.Unavailable>(agent.Dcs.Latest);

        var result = await DcsFactory
            .Create("etcd3", new JsonObject { ["hosts"] = address }, "batman", @namespace: null, "a")
            .CheckServersAsync(TimeProvider.System, EtcdTestAgent.Cancellation);
        Assert.Contains("grpc-proxy", Assert.Single(result.Errors).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task HoldsTheLockThroughTheGateway()
    {
        await using var etcd = await EtcdServers.StartAsync();
        using var directory = TempDirectory.Create("proxy");
        var address = $"127.0.0.1:{Ports.Lease()}";
        await using var proxy = Start("gateway", address, etcd, directory);
        await using var agent = EtcdTestAgent.Start("a", address, section: new() { ["use_proxies"] = true });

        Assert.Equal(LeaseOutcome.Held, (await agent.AcquireAsync()).Outcome);
        Assert.Equal(LeaseOutcome.Held, (await agent.RenewAsync()).Outcome);
    }

    private static ChildProcess Start(string kind, string address, EtcdServers etcd, TempDirectory directory) =>
        ChildProcess.Start(
            new(InstalledPrograms.Etcd, [kind, "start", "--endpoints", etcd.Hosts, "--listen-addr", address])
            {
                LogFile = Path.Combine(directory.Path, "proxy.log"),
                WorkingDirectory = directory.Path,
            }
        );
}
