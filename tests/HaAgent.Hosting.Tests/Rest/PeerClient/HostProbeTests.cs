using System.Net;
using System.Net.Sockets;
using HaAgent.Core.State.EarlyTakeover;
using HaAgent.Hosting.Rest.PeerClient;
using HaAgent.Model.Cluster;

namespace HaAgent.Hosting.Tests.Rest.PeerClient;

public sealed class HostProbeTests
{
    [Fact]
    public async Task FindsTheHostAlive_WithoutAConnectionToAccept()
    {
        // The kernel completes the handshake after 200 ms, which loading the code may take on a busy machine.
        await LeavesConnectionAsync();

        var startedAt = TimeProvider.System.GetTimestamp();
        var leavesConnection = await LeavesConnectionAsync();
        var elapsed = TimeProvider.System.GetElapsedTime(startedAt);

        // A stall of that length also leaves a connection. The margin covers the granularity of the kernel's timer.
        Assert.False(leavesConnection && elapsed < TimeSpan.FromMilliseconds(180));
    }

    [Theory]
    [InlineData(true, false, HostResponse.Accepted)]
    [InlineData(false, true, HostResponse.Accepted)]
    [InlineData(false, false, HostResponse.Refused)]
    public async Task ReportsARefusal_OnlyIfNeitherPortAccepts(bool hasAgent, bool hasServer, HostResponse expected)
    {
        using var agent = Bind(hasAgent);
        using var server = Bind(hasServer);
        var member = new Member
        {
            Name = new("b"),
            ApiUrl = $"http://{agent.LocalEndPoint}/patroni",
            ConnUrl = $"postgres://{server.LocalEndPoint}/postgres",
        };

        Assert.Equal(expected, await ProbeOnceAsync(member));
    }

    private static Socket Bind(bool listens)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        if (listens)
        {
            socket.Listen();
        }

        return socket;
    }

    private static async Task<HostResponse> ProbeOnceAsync(Member member) =>
        (await HostProbe.RunAsync(member, TimeProvider.System, new CancellationToken(canceled: true))).Response;

    private static async Task<bool> LeavesConnectionAsync()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var member = new Member { Name = new("b"), ApiUrl = $"http://{listener.LocalEndpoint}/patroni" };
        Assert.Equal(HostResponse.Accepted, await ProbeOnceAsync(member));
        return listener.Pending();
    }
}
