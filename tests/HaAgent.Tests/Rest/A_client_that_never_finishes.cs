using System.Net.Sockets;
using System.Text;
using HaAgent.Testing;
using HaAgent.Tests.Given;

namespace HaAgent.Tests.Rest;

public class A_client_that_never_finishes
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    [Theory]
    [InlineData("")]
    [InlineData("GET /primary HTTP/1.1\r\nHo")]
    [InlineData("PATCH /config HTTP/1.1\r\nContent-Length: 10\r\n\r\n{")]
    public async Task Is_dropped_when_its_time_is_up(string said)
    {
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock), clientTimeout: Patience);
        var began = RunningApi.Clock.GetTimestamp();
        using var client = await api.ConnectAsync();
        await client.SendAsync(Encoding.ASCII.GetBytes(said));
        await EndOfAsync(client);
        Assert.True(RunningApi.Clock.GetElapsedTime(began) > Patience / 2, "the connection was closed too early");
        await Eventually.HoldsAsync(
            "the connection to be released",
            TimeSpan.FromSeconds(20),
            () => api.Api.ConnectionCount == 0,
            TestContext.Current.CancellationToken
        );
    }

    private static async Task EndOfAsync(Socket client)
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
