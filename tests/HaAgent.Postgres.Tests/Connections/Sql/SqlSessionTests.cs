using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests.Connections.Sql;

public class SqlSessionTests
{
    /// <remarks>A remote session starts each statement with <c>BEGIN</c>, and a local one does not.</remarks>
    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task EndsStatement_WhenServerStopsResponding(bool isRemote, bool isCanceled)
    {
        await using var a = await TestServer.StartPrimaryAsync();
        using var context = new ServerContext(a.Options, [], TestServer.Clock, a.Log, a.Log);
        Assert.True(UpstreamAddress.TryParse(a.Upstream.ConnUrl, out var address));
        var session = isRemote
            ? await context.ConnectAsync(address, TestServer.WaitTimeout, TestServer.Cancellation)
            : await context.ConnectAsync(TestServer.WaitTimeout, TestServer.Cancellation);
        var backend = (int)(await session.QueryAsync("SELECT pg_backend_pid()"))[0][0]!;
        LinuxProcesses.Suspend(a.Pid, backend);

        var error = await Task.Run(() => QueryAndDisposeAsync(session, isCanceled), TestServer.Cancellation)
            .WaitAsync(TestServer.WaitTimeout, TestServer.Cancellation);

        Assert.IsAssignableFrom(isCanceled ? typeof(OperationCanceledException) : typeof(TimeoutException), error);
        LinuxProcesses.Send(a.Pid, Signal.Continue);
        LinuxProcesses.Send(backend, Signal.Continue);
        await WaitForExitAsync(backend);
    }

    [Fact]
    public async Task CancelsStatementOnServer()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        using var context = new ServerContext(a.Options, [], TestServer.Clock, a.Log, a.Log);
        using var cancellation = new CancellationTokenSource();
        var session = await context.ConnectAsync(TimeSpan.FromHours(1), cancellation.Token);
        var backend = (int)(await session.QueryAsync("SELECT pg_backend_pid()"))[0][0]!;
        var statement = session.ExecuteAsync("SELECT pg_sleep(3600)");
        await Eventually.HoldsAsync(
            "the statement is running",
            TestServer.WaitTimeout,
            async () => await a.QueryAsync("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'") == "1",
            TestServer.Cancellation
        );

        await cancellation.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => statement);
        await session.DisposeAsync();
        await WaitForExitAsync(backend);
    }

    /// <returns>The exception of the query, which is either canceled or times out.</returns>
    private static async Task<Exception?> QueryAndDisposeAsync(SqlSession session, bool isCanceled)
    {
        using var cancellation = new CancellationTokenSource();
        await using (session)
        {
            var timeout = isCanceled ? TimeSpan.FromHours(1) : TimeSpan.FromMilliseconds(500);
            session.SetDeadline(TestServer.Clock, timeout, cancellation.Token);
            var query = session.QueryAsync("SELECT 1");
            if (isCanceled)
            {
                await cancellation.CancelAsync();
            }

            return await Record.ExceptionAsync(() => query);
        }
    }

    private static async Task WaitForExitAsync(int backend) =>
        await Eventually.HoldsAsync(
            "the backend has exited",
            TestServer.WaitTimeout,
            () => !LinuxProcesses.IsAlive(backend),
            TestServer.Cancellation
        );
}
