using HaAgent.Guard.Deadlines;
using HaAgent.Guard.Tests.Support;
using HaAgent.Platform.Linux;

namespace HaAgent.Guard.Tests.Enforcement;

/// <summary>
/// Tests the loop of the lease guard, which fires (stops PostgreSQL) when the deadline that the agent has set passes.
/// </summary>
public sealed class GuardLoopTests : GuardLoopTestBase
{
    [Fact]
    public async Task FiresAtDeadlineWithoutAllocating()
    {
        var server = _postgres.Start();
        var deadline = Now + (Second / 2);
        _record.TryArm(deadline, margin: Second, leaseId: 1);
        StartGuard();
        Assert.True(server.WaitForExit(WaitTimeout));
        Assert.True(Now >= deadline, $"the guard fired {deadline - Now} ns before the deadline");
        Assert.Equal(DeadlineState.Fired, _record.State);
        Assert.False(_record.TryArm(Now + (60 * Second), Second, leaseId: 1));
        await WaitUntil("the exit is logged", () => CountLogLines("gone after") > 0);
        _record.RegisterGuard(pid: 1);
        AssertGuardExits();
        Assert.Equal(0, _allocatedBytes);
        Assert.Matches(
            @"the lease was not renewed in time, .* was (killed|stopped) "
                + @"\(.*begun \d+ ms after the deadline, gone after \d+ ms\): the agent was suspended",
            LogText
        );
    }

    [Fact]
    public async Task DoesNotFire_WhileDeadlineIsExtended()
    {
        var server = _postgres.Start();
        _record.TryArm(Now + (10 * Second), Second, leaseId: 1);
        StartGuard();
        for (var i = 0; i < 3; i++)
        {
            var lastCheck = _record.GuardLastCheckAt;
            Assert.True(_record.TryArm(Now + (10 * Second), Second, leaseId: 1));
            await WaitUntil("the guard checks again", () => _record.GuardLastCheckAt > lastCheck);
        }

        Assert.False(server.HasExited);
        _record.TryDisarm();
    }

    [Fact]
    public void FiresAndThenExits_WhenAgentDiesWhileArmed()
    {
        var server = _postgres.Start();
        _record.TryArm(Now + (2 * Second), Second, leaseId: 1);
        _agent.Kill();
        Assert.True(_agent.WaitForExit(WaitTimeout));
        StartGuard();
        Assert.True(server.WaitForExit(WaitTimeout));
        AssertGuardExits();
        Assert.Equal(1, CountLogLines("gone after"));
        Assert.Equal(0, _allocatedBytes);
        Assert.Matches("haagent exited or was killed .* such as Patroni.* \"haagentctl pause --wait\"\n", LogText);
    }

    [Fact]
    public void Exits_WhenDisarmedAndAgentIsGone()
    {
        StartGuard();
        _agent.Kill();
        AssertGuardExits();
        Assert.Equal(DeadlineState.Disarmed, _record.State);
    }

    [Fact]
    public void IsWoken_WhenDeadlinePrecedesNextCheck()
    {
        Assert.True(_wakeUps.IsAvailable);
        var now = Now;
        _record.GuardLastCheckAt = now;
        _record.TryArm(now + (60 * Second), Second, leaseId: 1);
        Assert.False(Poll.Wait(_wakeUps.Descriptor, Poll.In, milliseconds: 0));
        _record.TryArm(now + (Second / 2), Second, leaseId: 1);
        Assert.True(Poll.Wait(_wakeUps.Descriptor, Poll.In, milliseconds: 0));
        _wakeUps.Drain();
        Assert.False(Poll.Wait(_wakeUps.Descriptor, Poll.In, milliseconds: 0));
        _record.TryDisarm();
    }

    [Fact]
    public void Exits_WhenAnotherGuardRegisters()
    {
        StartGuard();
        _record.RegisterGuard(pid: 1);
        AssertGuardExits();
    }
}
