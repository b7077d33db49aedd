using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Shared.Servers;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Server.Monitoring;

public class RoutineSessionsTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task OverlappingWorkOpensSecondSession_OnlyIfFirstIsStuck(bool isStuck)
    {
        await using var a = await TestServer.StartPrimaryAsync();
        var clock = isStuck ? TestServer.Clock : new LongTimeoutClock();
        using var context = new ServerContext(a.Options, [], clock, a.Log, a.Log);
        var started = new TaskCompletionSource();
        var released = new TaskCompletionSource();
        var first = context.Sessions.RunAsync(
            async session =>
            {
                started.SetResult();
                await released.Task;
                return session;
            },
            TestServer.WaitTimeout,
            TestServer.Cancellation
        );
        await Task.WhenAny(started.Task, first);

        var second = context.Sessions.RunAsync(Task.FromResult, TestServer.WaitTimeout, TestServer.Cancellation);
        if (isStuck)
        {
            await second.WaitAsync(TestServer.WaitTimeout, TestServer.Cancellation);
        }

        released.SetResult();

        Assert.Equal(isStuck, await first != await second);
    }
}
