using HaAgent.Model.Server;
using HaAgent.Shared.Servers;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests.Server.Monitoring;

public class InterruptedStepTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task FailureIsExpected_OnlyIfAgentRequestedShutdown(bool isRequested)
    {
        await using var a = await TestServer.StartPrimaryAsync();

        // A smart shutdown refuses new connections for as long as this one is open.
        await using var source = a.CreateDataSource();
        await using var client = await source.OpenConnectionAsync(TestServer.Cancellation);
        Assert.True(isRequested ? a.Server.Signal(StopMode.Smart) : LinuxProcesses.Send(a.Pid, Signal.Terminate));

        var applied = await a.Server.ApplyAsync(
            new(IsPrimary: true, Follow: null, Force: true),
            TestServer.Cancellation
        );
        var checkpoint = await a.Server.CheckpointAsync(TestServer.WaitTimeout, TestServer.Cancellation);

        Assert.Equal((false, isRequested), (applied.Succeeded, applied.IsInterrupted));
        Assert.Equal((false, isRequested), (checkpoint.Succeeded, checkpoint.IsInterrupted));
    }
}
