using HaAgent.Hosting.Systemd;
using HaAgent.Shared.Agents;
using HaAgent.Testing;
using HaAgent.Testing.Processes;
using Microsoft.Extensions.Hosting.Systemd;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Hosting.Tests.Systemd;

public sealed class ServiceStatusTests : IAsyncDisposable
{
    private static readonly TimeSpan LoopWait = TimeSpan.FromSeconds(10);

    private readonly TempDirectory _directory = TempDirectory.Create("run");
    private readonly NotifySocket _systemd;
    private readonly ServiceStatus _status;

    public ServiceStatusTests()
    {
        _systemd = new NotifySocket(_directory.GetFilePath("notify"));
        _status = new ServiceStatus(new SdNotify(_systemd.Path, "120000000"), FakeClocks.AtBoot(), NullLogger.Instance);
    }

    public async ValueTask DisposeAsync()
    {
        _status.Dispose();
        await _systemd.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    public async Task SendsReadyOnce_AndKeepaliveEveryCycle()
    {
        Assert.False(_status.FirstCycle.IsCompleted);
        // A Ready from the .NET host before the first cycle must be ignored. Otherwise systemd would treat an agent
        // that refuses to start as started.
        NotifyFromHost(ServiceState.Ready);
        _status.ReportProgress("waiting", LoopWait);
        Assert.True(_status.FirstCycle.IsCompleted);
        NotifyFromHost(ServiceState.Ready);
        _status.ReportProgress("waiting", LoopWait);
        _status.ReportProgress("leading", LoopWait);
        Assert.Equal(
            ["WATCHDOG=1", "READY=1 STATUS=waiting", "WATCHDOG=1", "WATCHDOG=1", "STATUS=leading"],
            await WaitForMessagesAsync(5)
        );
    }

    [Fact]
    public async Task DoesNotSendReady_WhenReloadPrecedesFirstCycle()
    {
        _status.OnReloadStarted();
        _status.OnReloadFinished();
        _status.ReportProgress("leading", LoopWait);
        NotifyFromHost(ServiceState.Ready);
        _status.OnReloadStarted();
        _status.OnReloadFinished();
        var messages = await WaitForMessagesAsync(4);
        Assert.Equal(["WATCHDOG=1", "READY=1 STATUS=leading"], messages.Take(2));
        Assert.StartsWith("RELOADING=1 MONOTONIC_USEC=", messages[2], StringComparison.Ordinal);
        Assert.Equal("READY=1 STATUS=leading", messages[3]);
    }

    [Fact]
    public async Task SendsKeepalivesButNotReady_WhileStopping()
    {
        _status.ReportProgress("leading", LoopWait);
        NotifyFromHost(ServiceState.Ready);
        _status.OnReloadStarted();
        _status.OnStopping("shutting down");
        NotifyFromHost(ServiceState.Stopping);
        _status.OnReloadFinished();
        _status.ReportProgress("handing over", LoopWait);
        Assert.Equal(["STOPPING=1 STATUS=shutting down", "WATCHDOG=1"], (await WaitForMessagesAsync(5)).Skip(3));
    }

    private void NotifyFromHost(ServiceState state) => ((ISystemdNotifier)_status).Notify(state);

    private async Task<IReadOnlyList<string>> WaitForMessagesAsync(int count)
    {
        await Eventually.HoldsAsync(
            $"{count} messages",
            TimeSpan.FromSeconds(20),
            () => _systemd.Count >= count,
            TestContext.Current.CancellationToken
        );
        return [.. _systemd.Received.Select(notification => notification.ToString())];
    }
}
