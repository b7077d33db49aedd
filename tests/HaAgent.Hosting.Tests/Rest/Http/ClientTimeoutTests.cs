using System.Net.Sockets;
using System.Text;
using HaAgent.Shared.Agents;
using HaAgent.Testing;

namespace HaAgent.Hosting.Tests.Rest.Http;

public class ClientTimeoutTests
{
    private static readonly TimeSpan ClientTimeout = TimeSpan.FromSeconds(2);

    [Theory]
    [InlineData("")]
    [InlineData("GET /primary HTTP/1.1\r\nHo")]
    [InlineData("PATCH /config HTTP/1.1\r\nContent-Length: 10\r\n\r\n{")]
    public async Task ClosesConnection_WhenRequestStaysIncomplete(string partialRequest)
    {
        await using var api = await TestApiServer.StartAsync(
            NodeStatusBuilder.Primary(TestApiServer.Clock),
            clientTimeout: ClientTimeout
        );
        var startedAt = TestApiServer.Clock.GetTimestamp();
        using var client = await api.ConnectAsync();
        await client.SendAsync(Encoding.ASCII.GetBytes(partialRequest));
        await WaitForCloseAsync(client);
        Assert.True(
            TestApiServer.Clock.GetElapsedTime(startedAt) > ClientTimeout / 2,
            "the connection was closed too early"
        );
        await Eventually.HoldsAsync(
            "the connection to be released",
            TimeSpan.FromSeconds(20),
            () => api.Api.ConnectionCount == 0,
            TestContext.Current.CancellationToken
        );
    }

    private static async Task WaitForCloseAsync(Socket client)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        deadline.CancelAfter(TimeSpan.FromSeconds(30));
        try
        {
            while (await client.ReceiveAsync(new byte[1024], deadline.Token) > 0)
            {
                // Discard the error response.
            }
        }
        catch (SocketException reset) when (reset.SocketErrorCode == SocketError.ConnectionReset)
        {
            // A reset also counts as closed.
        }
    }
}
