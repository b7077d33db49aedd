using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Shared.Servers;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Server.Monitoring;

public class ServerSettingsTests
{
    [Fact]
    public async Task LogsFailureOfBackgroundTask()
    {
        await using var a = await TestServer.OpenAsync();
        using var context = new ServerContext(a.Options, [], TestServer.Clock, a.Log, a.Log);

        context.Observe("polling", Task.FromException(new InvalidOperationException("a bug")));

        await Eventually.HoldsAsync(
            "the failure is logged",
            TestServer.WaitTimeout,
            () =>
                a.Log.ToString().Contains("while polling: InvalidOperationException: a bug", StringComparison.Ordinal),
            TestServer.Cancellation
        );
    }
}
