using HaAgent.Features.Runbooks.Cutover;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Shared.Servers;

namespace HaAgent.Features.Tests.Runbooks.Cutover;

public class PrivateServerTests
{
    [Fact]
    public async Task Starts_WhenPidInItsSocketLockHasBeenReused()
    {
        await using var other = await TestServer.StartPrimaryAsync();
        await using var a = await TestServer.StartPrimaryAsync();
        await a.StopAsync();
        using var context = new ServerContext(a.Options, [], TestServer.Clock, a.Log, a.Log);
        var server = new PrivateServer(context, a.Options.DataDirectory);
        server.Configure(server.GetNeededParameters());
        File.WriteAllLines(
            Path.Join(server.SocketDirectory, $".s.PGSQL.{PrivateServer.Port}.lock"),
            [$"{other.Pid}", server.Data]
        );

        await server.StartAsync(binDirectory: null, TestServer.Cancellation);

        Assert.True(server.PidFile is not null, server.Log);
        await server.RemoveAsync();
    }
}
