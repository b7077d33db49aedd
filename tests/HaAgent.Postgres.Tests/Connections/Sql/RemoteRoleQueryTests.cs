using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Shared.Servers;

namespace HaAgent.Postgres.Tests.Connections.Sql;

public class RemoteRoleQueryTests
{
    [Fact]
    public async Task DistinguishesPrimaryStandbyAndStoppedServer()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        Assert.Equal(RemoteServerState.Primary, await QueryAsync(b, a));
        Assert.Equal(RemoteServerState.Standby, await QueryAsync(a, b));

        await a.QueryAsync("ALTER SYSTEM SET default_transaction_read_only = on");
        await a.QueryAsync("SELECT pg_reload_conf()");
        Assert.Equal(RemoteServerState.Primary, await QueryAsync(b, a));

        a.Server.Signal(StopMode.Immediate);
        await a.Server.WaitForExitAsync(TestServer.DeadlineIn(30), TestServer.Cancellation);
        Assert.Equal(RemoteServerState.Stopped, await QueryAsync(b, a));
    }

    private static Task<RemoteServerState> QueryAsync(TestServer from, TestServer to) =>
        from.Server.QueryRemoteRoleAsync(to.Upstream.ConnUrl, TestServer.WaitTimeout);
}
