using HaAgent.Platform.Threading;
using HaAgent.Shared.Servers;

namespace HaAgent.Platform.Tests.Threading;

public class BackgroundTaskTests
{
    [Fact]
    public async Task LogsEachFailureOnce_AtLevelOfItsCause()
    {
        var log = new ListLogger();
        Exception[] errors =
        [
            new InvalidOperationException("a bug"),
            new IOException("the disk is full"),
            new InvalidOperationException("a bug"),
            new OperationCanceledException(),
            new ObjectDisposedException("timer"),
        ];

        foreach (var error in errors)
        {
            await Task.FromException(error).Observe("polling", log);
        }

        Assert.Equal(["Error", "Warning", "Debug", "Debug", "Debug"], log.Lines.Select(line => line.Split(' ')[0]));
    }
}
