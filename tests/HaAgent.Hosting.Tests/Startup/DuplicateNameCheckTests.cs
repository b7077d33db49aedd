using System.Net;
using System.Net.Sockets;
using HaAgent.Configuration.Options;
using HaAgent.Dcs.Contracts;
using HaAgent.Hosting.Rest.PeerClient;
using HaAgent.Hosting.Startup;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Shared.Agents;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Hosting.Tests.Startup;

/// <summary>
/// Tests the check for another agent that uses this node's name. In each test the agent has restarted while PostgreSQL
/// is running, and etcd is so slow that the HA loop and the REST API start before the check completes.
/// </summary>
public sealed class DuplicateNameCheckTests : IDisposable
{
    private readonly TaskCompletionSource _dcsAvailable = new();
    private readonly HttpPeerClient _peers = PeerClientFactory.Create();
    private readonly UnreadableLeases _leases = new();

    public void Dispose() => _peers.Dispose();

    [Fact]
    public async Task NameIsOwn_WhenOwnApiResponds()
    {
        await using var own = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        Assert.False(await IsTakenAsync(own.Port));
        Assert.False(_leases.IsNameUnverified);
    }

    [Fact]
    public async Task NameIsOwn_WhenOwnApiRespondsBeforeFirstCycle()
    {
        await using var own = await TestApiServer.StartAsync();
        Assert.False(await IsTakenAsync(own.Port));
        Assert.False(_leases.IsNameUnverified);
    }

    /// <summary>
    /// With <c>verify_client: required</c> and a missing or expired <c>ctl</c> certificate, the API rejects its own
    /// agent.
    /// </summary>
    [Fact]
    public async Task NameIsOwn_WhenOwnApiRejectsClientCertificate()
    {
        using var directory = TempDirectory.Create("name");
        var files = TestCertificates.Create(directory.Path);
        var tls = new RestTlsOptions(
            files.ServerCertificate,
            files.ServerKey,
            null,
            files.CaCertificate,
            null,
            ClientVerification.Required
        );
        await using var own = await TestApiServer.StartAsync(
            NodeStatusBuilder.Primary(TestApiServer.Clock),
            TestApiServer.Options with
            {
                Tls = tls,
            }
        );
        Assert.False(await IsTakenAsync(own.Port, "https", publishedPort: own.Port));
        Assert.False(_leases.IsNameUnverified);
    }

    [Fact]
    public async Task NameIsTaken_WhenAnotherServerResponds()
    {
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        var responding = RespondOnceAsync(other);
        Assert.True(await IsTakenAsync(((IPEndPoint)other.LocalEndpoint).Port));
        Assert.True(_leases.IsNameUnverified); // The agent must not take over the leader lock before it exits.
        await responding;
    }

    /// <summary>Runs the name check and returns whether it would make the HA loop exit.</summary>
    /// <param name="port">The port of the API URL in the existing member key.</param>
    /// <param name="publishedPort">The port in this agent's own API URL.</param>
    private async Task<bool> IsTakenAsync(int port, string scheme = "http", int publishedPort = 1)
    {
        var member = new Member
        {
            Name = NodeStatusBuilder.Self,
            ApiUrl = $"{scheme}://127.0.0.1:{port}/patroni",
            LeaseId = LeaseId.FromNumber(7),
        };
        var dcs = new RestFakeDcs
        {
            Available = _dcsAvailable.Task,
            Cluster = NodeStatusBuilder.Cluster(NodeStatusBuilder.Self) with { Members = [member] },
        };
        var identity = new NodeIdentity(
            NodeStatusBuilder.Self,
            "demo",
            "",
            $"{scheme}://127.0.0.1:{publishedPort}/patroni"
        );
        var node = new LocalNode(identity, new("127.0.0.1", publishedPort), new("127.0.0.1", 2))
        {
            IsApiListening = () => true,
            IsServerRunning = () => true,
        };
        var nameCheck = new DuplicateNameCheck(dcs, _leases, _peers, node, TestApiServer.Clock, NullLogger.Instance);
        Assert.False(await nameCheck.IsTakenWhileServerRunsAsync(TestContext.Current.CancellationToken));
        Assert.True(_leases.IsNameUnverified);

        _dcsAvailable.SetResult();
        var isTaken = false;
        await nameCheck.NotifyIfTakenAsync(() => isTaken = true, TestContext.Current.CancellationToken);
        return isTaken;
    }

    private static async Task RespondOnceAsync(TcpListener listener)
    {
        using var socket = await listener.AcceptSocketAsync(TestContext.Current.CancellationToken);
        await socket.ReceiveAsync(new byte[4096], TestContext.Current.CancellationToken);
        await socket.SendAsync(
            "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}"u8.ToArray(),
            TestContext.Current.CancellationToken
        );
    }

    private sealed class UnreadableLeases : INameConflictDcs
    {
        public bool IsNameUnverified { get; set; }

        public void InheritLeases(IEnumerable<LeaseId> leases) => IsNameUnverified = false;

        public Task<bool> IsBeingRenewedAsync(LeaseId lease, Instant deadline, CancellationToken cancellationToken) =>
            Task.FromResult(false);
    }
}
