using System.Net;
using System.Text.Json.Nodes;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Etcd;
using HaAgent.Dcs.Etcd.Discovery;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Dcs.Tests.Support;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace HaAgent.Dcs.Tests.Etcd;

/// <summary>Tests <c>etcd3.srv</c> against a real name server.</summary>
public sealed class SrvDiscoveryTests : IAsyncLifetime
{
    private readonly TestDomain _domain = new();

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync() => _domain.DisposeAsync();

    [Fact]
    public void ReadsNameServersFromResolvConf()
    {
        Assert.Equal(
            [new(IPAddress.Parse("10.0.0.1"), 53), new(IPAddress.Parse("fe80::1"), 53)],
            SrvResolver.ParseResolvConf([
                "# comment",
                "search example.org",
                "nameserver 10.0.0.1 # dc1",
                "nameserver\tfe80::1 ",
                "nameserver what",
            ])
        );
        Assert.Equal([new(IPAddress.Loopback, 53)], SrvResolver.ParseResolvConf([]));
    }

    [Fact]
    public async Task FindsEtcdAgain_WhenRecordsChange()
    {
        await using var first = await EtcdServers.StartAsync();
        await using var second = await EtcdServers.StartAsync();
        await _domain.ServeAsync($"_etcd-client._tcp localhost {first.Members[0].ClientPort}");
        await using var agent = Start("""{"srv":"example.test"}""");
        Assert.IsType<DcsReading.Available>(await agent.ReadAsync(Deadline, EtcdTestAgent.Cancellation));
        Assert.Equal(WriteOutcome.Written, await agent.WriteMemberAsync("{}", Deadline, EtcdTestAgent.Cancellation));
        Assert.NotNull(await first.ReadAsync("/service/batman/members/a"));

        // The known endpoints stay in use while DNS is unavailable.
        await _domain.StopAsync();
        Assert.Equal(
            WriteOutcome.Written,
            await agent.WriteMemberAsync("""{"state":"running"}""", Deadline, EtcdTestAgent.Cancellation)
        );

        await first.KillAllAsync();
        await _domain.ServeAsync($"_etcd-client._tcp localhost {second.Members[0].ClientPort}");
        await Eventually.HoldsAsync(
            "the agent to find the second etcd",
            EtcdTestAgent.WaitTimeout,
            async () =>
                await agent.WriteMemberAsync("{}", Deadline, EtcdTestAgent.Cancellation) == WriteOutcome.Written
                && await second.ReadAsync("/service/batman/members/a") is not null,
            EtcdTestAgent.Cancellation
        );
    }

    [Fact]
    public async Task HonorsServiceOrderSuffixAndPeerRecords()
    {
        await using var etcd = await EtcdServers.StartAsync();
        await _domain.ServeAsync(
            "_etcd-client._tcp a 1",
            "_etcd-client-ssl._tcp b 2",
            "_etcd-prod._tcp c 3",
            $"_etcd-server-lab._tcp localhost {etcd.Members[0].PeerPort}"
        );
        Assert.Equal(["https://b:2/"], await FindAsync("""{"srv":"example.test"}"""));
        Assert.Equal(["http://c:3/"], await FindAsync("""{"discovery_srv":"example.test.","srv_suffix":"prod"}"""));
        Assert.Equal(
            [etcd.Members[0].ClientUrl + "/"],
            await FindAsync("""{"srv_domain":"example.test","srv_suffix":"lab"}""")
        );
        var noRecords = await Assert.ThrowsAsync<IOException>(() =>
            FindAsync("""{"srv":"example.test","srv_suffix":"none"}""")
        );
        Assert.Equal(
            "example.test has no SRV record for etcd, such as _etcd-client-none._tcp.example.test",
            noRecords.Message
        );

        // If TLS is required, plaintext services are ignored.
        var plain = await Assert.ThrowsAsync<IOException>(() =>
            FindAsync("""{"srv":"example.test","srv_suffix":"prod","protocol":"https"}""")
        );
        Assert.Equal(
            "example.test has no SRV record for etcd with TLS, which etcd3 requires, such as _etcd-client-ssl-prod._tcp.example.test",
            plain.Message
        );

        await _domain.StopAsync();
        var dnsFailure = await Assert.ThrowsAsync<IOException>(() => FindAsync("""{"srv":"example.test"}"""));
        Assert.StartsWith(
            "no name server answered for _etcd-client-ssl._tcp.example.test (127.0.0.1:",
            dnsFailure.Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task ReadsAllRecords_WhenResponseExceedsDatagram()
    {
        await _domain.ServeAsync([
            .. Enumerable.Range(1, 60).Select(i => $"_etcd._tcp a-rather-long-name-of-a-host-number-{i} {i}"),
        ]);
        Assert.Equal(60, (await FindAsync("""{"srv":"example.test"}""")).Count);
    }

    private static Instant Deadline => Instant.Now(TimeProvider.System) + TimeSpan.FromSeconds(10);

    private EtcdOptions Options(string section)
    {
        var read = EtcdOptions.Read(JsonNode.Parse(section)!.AsObject(), "batman", "service", "a");
        return new EtcdOptions
        {
            Endpoints = read.Endpoints,
            SrvSuffix = read.SrvSuffix,
            Keys = read.Keys,
            Self = read.Self,
            Tls = read.Tls,
            RequiresTls = read.RequiresTls,
            NameServers = _domain.NameServers,
        };
    }

    private EtcdDcs Start(string section)
    {
        var options = Options(section);
        return new(options, new(options, CacheTiming.Default, TimeProvider.System, new Random(7), NullLogger.Instance));
    }

    private async Task<IReadOnlyList<string>> FindAsync(string section)
    {
        // On a stopped clock, the short timeout of the request for the member list cannot elapse.
        var resolver = new SrvResolver(_domain.NameServers);
        var urls = await new SrvDiscovery(Options(section), resolver, new FakeTimeProvider())
            .FindAsync(EtcdTestAgent.Cancellation)
            .WaitAsync(EtcdTestAgent.WaitTimeout, EtcdTestAgent.Cancellation);
        return [.. urls.Select(url => url.ToString())];
    }
}
