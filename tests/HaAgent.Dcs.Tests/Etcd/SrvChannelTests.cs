using System.Net;
using System.Net.Sockets;
using Etcdserverpb;
using HaAgent.Dcs.Etcd.Discovery;
using HaAgent.Dcs.Etcd.Endpoints;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Tests.Support;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace HaAgent.Dcs.Tests.Etcd;

/// <summary>
/// Tests the placeholder endpoint that starts a DNS SRV lookup when no other etcd endpoint works. A call to the
/// placeholder may be a lease renewal, so it must not block for long.
/// </summary>
public sealed class SrvChannelTests
{
    private static readonly EtcdOptions Options = EtcdOptions.Read(
        new() { ["srv"] = "example.test" },
        "batman",
        "service",
        "a"
    );

    [Fact]
    public async Task DoesNotWait_WhenOutOfTimeOrOtherEndpointIsKnown()
    {
        using var unresponsive = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        unresponsive.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var dns = new SrvResolver([(IPEndPoint)unresponsive.LocalEndPoint!]);
        using var endpoints = Endpoints();
        using var channel = new SrvChannel(
            new SrvDiscovery(Options, dns, TimeProvider.System),
            endpoints,
            new FakeTimeProvider(),
            NullLogger.Instance
        );
        Assert.False((await CallAsync(TimeSpan.FromSeconds(-1))).IsOk);
        endpoints.UpdateFromSrvRecords([new("http://a:2379")]);
        Assert.False(
            (
                await CallAsync(TimeSpan.FromSeconds(10))
                    .WaitAsync(EtcdTestAgent.WaitTimeout, EtcdTestAgent.Cancellation)
            ).IsOk
        );

        Task<GrpcReply<MemberListResponse>> CallAsync(TimeSpan timeout) =>
            channel.UnaryAsync(
                EtcdMethods.MemberList,
                new MemberListRequest(),
                new GrpcCallOptions(timeout, Token: null),
                EtcdTestAgent.Cancellation
            );
    }

    [Fact]
    public async Task ReturnsFailure_WhenLookupThrows()
    {
        using var endpoints = Endpoints();
        var defective = new SrvDiscovery(Options, dns: null!, TimeProvider.System);
        var log = new MessageCollector();
        using var channel = new SrvChannel(defective, endpoints, new FakeTimeProvider(), log);

        var reply = await channel.WatchAsync(
            new(),
            new(TimeSpan.FromSeconds(1), Token: null),
            EtcdTestAgent.Cancellation
        );

        Assert.False(reply.IsOk);
        Assert.Contains("internal error", Assert.Single(log.Messages), StringComparison.Ordinal);
    }

    [Fact]
    public void OrdersSrvTargetsBeforeKnownMembers()
    {
        using var endpoints = Endpoints();
        endpoints.UpdateFromSrvRecords([new("http://a:2379")]);
        endpoints.UpdateFromMemberList(endpoints.Current, [new("http://b:2379")], memberCount: 2);
        endpoints.UpdateFromSrvRecords([new("http://gone:2379")]);
        Assert.Equal(
            [new("http://gone:2379"), new("http://a:2379"), new("http://b:2379"), Options.Endpoints[0]],
            endpoints.All
        );
    }

    private static EtcdEndpoints Endpoints() =>
        new(
            Options.Endpoints,
            _ => throw new InvalidOperationException("this test must not open a channel"),
            new Random(7)
        );
}
