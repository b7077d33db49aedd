using System.IO.Pipes;
using HaAgent.Guard.Deadlines;
using HaAgent.Guard.Tests.Support;
using HaAgent.Platform.Linux;

namespace HaAgent.Guard.Tests.Enforcement;

/// <summary>
/// Tests the lease guard after it has fired. It keeps stopping PostgreSQL until the deadline record, which it shares
/// with the agent, is reset.
/// </summary>
public sealed class FiredGuardTests : GuardLoopTestBase
{
    [Fact]
    public async Task TerminatesNewServers_UntilRecordIsReset()
    {
        _postgres.StartIgnoringSignals();
        _record.TryArm(1, margin: 4, leaseId: 1);
        StartGuard();
        await WaitUntil("the exit of the first server is logged", () => CountLogLines("gone after") == 1);
        // .NET notices the exit of a child process with a short delay.
        await WaitUntil("only the fake agent is left", () => _postgres.RunningCount == 1);
        var second = _postgres.Start();
        Assert.True(second.WaitForExit(WaitTimeout));

        // A server that is slow to exit is also logged as a survivor, so count only the final messages.
        await WaitUntil("the second server is logged", () =>
            CountLogLines("was running after the guard had fired", "gone after") == 1
        );
        Assert.Equal(1, CountLogLines("the lease was not renewed in time", "gone after"));
        _record.Reset();
        var third = _postgres.Start();
        var lastCheck = _record.GuardLastCheckAt;
        await WaitUntil("the guard has checked twice", () => _record.GuardLastCheckAt > lastCheck + (Second / 4));
        Assert.False(third.HasExited);
    }

    [Fact]
    public async Task RetriesOncePerSecond_WhenProcessSurvivesKill()
    {
        _isDiskHung = true;
        var server = _postgres.Start();
        _record.TryArm(1, margin: 4, leaseId: 1);
        _agent.Kill();
        StartGuard();
        await WaitUntil("two attempts have finished", () =>
            !_signalAttemptTimes.IsEmpty
            && _signalAttemptTimes.Last() > _signalAttemptTimes.First() + (2 * Second)
            && CountLogLines("has not exited yet") > 0
        );
        var attempts = _signalAttemptTimes.ToArray();
        Assert.InRange(attempts.Count(at => at < attempts[0] + Second), 1, 20); // the signals of one attempt
        Assert.Equal(DeadlineState.Fired, _record.State);
        Assert.True(_thread!.IsAlive);
        Assert.Equal((1, 0), (CountLogLines("has not exited yet"), CountLogLines("gone after")));
        _isDiskHung = false;
        Assert.True(server.WaitForExit(WaitTimeout));
        AssertGuardExits();
        Assert.Equal((1, 1), (CountLogLines("has not exited yet"), CountLogLines("gone after")));
    }

    [Fact]
    public void ResetsRecordBeforeExit_WhenAgentIsGone()
    {
        var server = _postgres.Start();
        _record.TryArm(1, margin: 4, leaseId: 1);
        _agent.Kill();
        StartGuard();
        Assert.True(server.WaitForExit(WaitTimeout));
        AssertGuardExits();
        _postgres.Start(); // an operator starts a server by hand
        using var next = DeadlineRecord.Open(_runDirectory.Path, _postgres.DataDirectory); // an agent starts later
        Assert.Equal((DeadlineState.Disarmed, null), (next.State, next.InheritedDeadline));
    }

    [Fact]
    public async Task LeavesRecordFired_WhileAgentIsRunning()
    {
        var server = _postgres.Start();
        _record.TryArm(1, margin: 4, leaseId: 1);
        StartGuard();
        Assert.True(server.WaitForExit(WaitTimeout));
        var lastCheck = _record.GuardLastCheckAt;
        await WaitUntil("the guard has run for two more seconds", () =>
            _record.GuardLastCheckAt > lastCheck + (2 * Second)
        );
        Assert.Equal(DeadlineState.Fired, _record.State);
    }

    /// <summary>
    /// A write to a log file on a hung disk would block the guard while a new server may be starting.
    /// </summary>
    [Fact]
    public async Task PostponesBufferedMessages_UntilRecordIsReset()
    {
        const int PipeCapacity = 65536;
        using var reader = new AnonymousPipeServerStream(PipeDirection.In);
        using var writer = new AnonymousPipeClientStream(PipeDirection.Out, reader.ClientSafePipeHandle);
        writer.Write(new byte[PipeCapacity]);
        var hasOutput = () => Poll.Wait((int)reader.SafePipeHandle.DangerousGetHandle(), Poll.In, milliseconds: 0);
        var server = _postgres.Start();
        _record.TryArm(1, margin: 4, leaseId: 1);
        StartGuard(reader.ClientSafePipeHandle);
        Assert.True(server.WaitForExit(WaitTimeout));
        var exitedAt = Now;
        // Allow for one termination attempt plus the write timeout.
        await WaitUntil("the write has timed out", () => _record.GuardLastCheckAt > exitedAt + (3 * Second));
        reader.ReadExactly(new byte[PipeCapacity]);
        var drainedAt = Now;
        await WaitUntil("the guard has checked twice", () => _record.GuardLastCheckAt > drainedAt + (Second / 4));
        Assert.False(hasOutput());
        _record.Reset();
        await WaitUntil("the message is written", hasOutput);
    }

    [Fact]
    public void DoesNotKillServer_WhenRecordWasResetFirst()
    {
        var newServer = _postgres.Start();
        _record.TryArm(1, margin: 4, leaseId: 1);
        Assert.True(_record.TryFire(1));
        _record.Reset(); // the agent resets the record just before the guard sends SIGKILL
        _server.Kill();
        Assert.False(newServer.HasExited);
    }
}
