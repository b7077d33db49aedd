using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Shared.Servers;
using Npgsql;

namespace HaAgent.Postgres.Tests.Connections.Sql;

public class PostgresConnectionsTests
{
    private const int SslRequestCode = 80877103;

    [Fact]
    public async Task UsesItsFirstTcpConnectionForTheLogin()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var port = ((IPEndPoint)listener.LocalEndpoint).Port;
        var user = UserCredentials.Read(new JsonObject { ["username"] = "a" }, "test");
        var source = PostgresConnections.GetPlainSource("127.0.0.1", port, user, "postgres", timeoutSeconds: 30);
        var request = new byte[8];

        var login = SqlSession.OpenAsync(source, TestServer.Clock, TestServer.WaitTimeout, TestServer.Cancellation);
        using (var client = await listener.AcceptTcpClientAsync(TestServer.Cancellation))
        {
            await client.GetStream().ReadExactlyAsync(request, TestServer.Cancellation);
            listener.Stop();
        }

        Assert.Equal(SslRequestCode, BinaryPrimitives.ReadInt32BigEndian(request.AsSpan(4)));
        await Assert.ThrowsAsync<NpgsqlException>(() => login);
    }
}
