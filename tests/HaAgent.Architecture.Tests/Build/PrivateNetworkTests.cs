using System.Net;
using System.Net.Sockets;
using HaAgent.Build.Common;
using HaAgent.Build.Processes;

namespace HaAgent.Architecture.Tests.Build;

public class PrivateNetworkTests
{
    [Fact]
    public async Task HasALoopbackInterfaceWithoutTheServersOfOtherTests()
    {
        var cancellation = TestContext.Current.CancellationToken;
        Assert.SkipUnless(await PrivateNetwork.IsAllowedAsync(cancellation), "This user cannot create namespaces.");
        using var server = new TcpListener(IPAddress.Loopback, 0);
        server.Start();
        var connect = new Invocation("bash", ["-c", $": </dev/tcp/127.0.0.1/{((IPEndPoint)server.LocalEndpoint).Port}"])
        {
            Environment = [new("LC_ALL", "C")],
        };
        await using var scope = new ProcessScope();
        await scope.RunQuietlyAsync(connect, cancellation);

        var error = await Assert.ThrowsAsync<BuildException>(() =>
            scope.RunQuietlyAsync(PrivateNetwork.Wrap(connect), cancellation)
        );

        Assert.Contains("Connection refused", error.Message, StringComparison.Ordinal);
    }
}
