using System.Net;
using System.Net.Sockets;
using HaAgent.Configuration.Options;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Dcs.Etcd;
using HaAgent.Naming;
using HaAgent.Rest;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using HaAgent.Tests.Given;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Tests.Runtime;

/// <summary>
/// The agent has restarted while PostgreSQL is running. etcd is so slow that the HA loop and the REST API start before
/// the name check can complete.
/// </summary>
public sealed class A_name_that_two_may_have : IDisposable
{
    private readonly TaskCompletionSource _store = new();
    private readonly PeersOverHttp _peers = Peers.Patient();
    private readonly SilentLeases _leases = new();

    public void Dispose() => _peers.Dispose();

    [Fact]
    public async Task Is_this_agents_own_when_its_own_API_answers()
    {
        await using var own = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock));
        Assert.False(await IsTakenAsync(own.Port));
        Assert.False(_leases.IsNameUnclear);
    }

    [Fact]
    public async Task Is_this_agents_own_when_its_own_API_answers_before_the_first_turn()
    {
        await using var own = await RunningApi.StartAsync();
        Assert.False(await IsTakenAsync(own.Port));
        Assert.False(_leases.IsNameUnclear);
    }

    /// <summary>
    /// With <c>verify_client: required</c> and a missing or expired <c>ctl</c> certificate, the API rejects its own
    /// agent.
    /// </summary>
    [Fact]
    public async Task Is_this_agents_own_when_its_own_API_refuses_its_certificate()
    {
        using var folder = TempFolder.Create("name");
        var files = TestCertificates.Create(folder.Path);
        var tls = new RestTlsOptions(
            files.ServerCertificate,
            files.ServerKey,
            null,
            files.Authority,
            null,
            ClientVerification.Required
        );
        await using var own = await RunningApi.StartAsync(
            Nodes.Primary(RunningApi.Clock),
            RunningApi.Options with
            {
                Tls = tls,
            }
        );
        Assert.False(await IsTakenAsync(own.Port, "https", publishes: own.Port));
        Assert.False(_leases.IsNameUnclear);
    }

    [Fact]
    public async Task Ends_this_agent_when_another_one_answers()
    {
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        var answer = AnswerAsync(other);
        Assert.True(await IsTakenAsync(((IPEndPoint)other.LocalEndpoint).Port));
        Assert.True(_leases.IsNameUnclear); // The agent must not take over the leader lock before it exits.
        await answer;
    }

    /// <summary>Returns whether the check would make the HA loop exit.</summary>
    /// <param name="publishes">The port in this agent's own API URL.</param>
    private async Task<bool> IsTakenAsync(int port, string scheme = "http", int publishes = 1)
    {
        var member = new Member
        {
            Name = Nodes.Self,
            ApiUrl = $"{scheme}://127.0.0.1:{port}/patroni",
            LeaseId = 7,
        };
        var store = new StoreInMemory
        {
            Opens = _store.Task,
            Cluster = Nodes.Cluster(Nodes.Self) with { Members = [member] },
        };
        var identity = new NodeIdentity(Nodes.Self, "demo", "", $"{scheme}://127.0.0.1:{publishes}/patroni", null);
        var node = new LocalNode(identity, new("127.0.0.1", publishes), new("127.0.0.1", 2))
        {
            IsApiListening = () => true,
            IsServerRunning = () => true,
        };
        var name = new NameCheck(store, _leases, _peers, node, RunningApi.Clock, NullLogger.Instance);
        Assert.False(await name.IsTakenBesideServerAsync(TestContext.Current.CancellationToken));
        Assert.True(_leases.IsNameUnclear);

        _store.SetResult();
        var isTaken = false;
        await name.TellLaterAsync(() => isTaken = true, TestContext.Current.CancellationToken);
        return isTaken;
    }

    private static async Task AnswerAsync(TcpListener listener)
    {
        using var socket = await listener.AcceptSocketAsync(TestContext.Current.CancellationToken);
        await socket.ReceiveAsync(new byte[4096], TestContext.Current.CancellationToken);
        await socket.SendAsync(
            "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}"u8.ToArray(),
            TestContext.Current.CancellationToken
        );
    }

    private sealed class SilentLeases : INameLeases
    {
        public bool IsNameUnclear { get; set; }

        public void Inherit(IEnumerable<long> leases) => IsNameUnclear = false;

        public Task<LeaseTimeToLive?> ReadTimeToLiveAsync(long lease, Instant notAfter, CancellationToken stop) =>
            Task.FromResult<LeaseTimeToLive?>(null);
    }
}
