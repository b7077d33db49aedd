using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Tests.Support;

namespace HaAgent.Dcs.Tests.Caching;

public class WatchSupervisorTests
{
    [Fact]
    public async Task RestartsWatchAndLogsOnce_WhenItKeepsThrowing()
    {
        var log = new MessageCollector();
        using var connection = new IdleConnection(log);
        using var stop = new CancellationTokenSource();
        var runs = 0;

        await new WatchSupervisor(connection, TimeSpan.Zero).RunAsync(WatchAsync, stop.Token).IgnoreErrors();

        Assert.Equal(3, runs);
        Assert.Matches("internal error", Assert.Single(log.Messages));

        Task WatchAsync(CancellationToken _) => ++runs < 3 ? throw new InvalidOperationException() : stop.CancelAsync();
    }

    private sealed class IdleConnection(MessageCollector log)
        : DcsConnection(CacheTiming.Default, TimeProvider.System, log)
    {
        public override void Dispose() { }
    }
}
