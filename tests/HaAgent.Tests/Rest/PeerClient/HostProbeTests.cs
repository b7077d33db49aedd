using System.Net;
using System.Net.Sockets;
using HaAgent.Model.Cluster;
using HaAgent.Rest.PeerClient;

namespace HaAgent.Tests.Rest.PeerClient;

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

    private static async Task<bool> LeavesConnectionAsync()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var member = new Member { Name = new("b"), ApiUrl = $"http://{listener.LocalEndpoint}/patroni" };
        Assert.True(await HostProbe.IsAliveAsync(member, TimeSpan.FromMinutes(1), TimeProvider.System));
        return listener.Pending();
    }
}
