namespace HaAgent.Guard.Tests;

public sealed class The_guard : GuardOnAThread
{
    [Fact]
    public void Fires_at_the_deadline_and_not_before_and_allocates_nothing()
    {
        var server = _fake.Start();
        var deadline = Now + (Second / 2);
        _word.TryArm(deadline, margin: Second, leaseId: 1);
        Begin();
        server.WaitForExit();
        Assert.True(Now >= deadline, $"the guard fired {deadline - Now} ns before the deadline");
        Assert.Equal(WordState.Fired, _word.State);
        Assert.False(_word.TryArm(Now + (60 * Second), Second, leaseId: 1));
        _word.WatchedBy(pid: 1);
        Ended();
        Assert.Equal(0, _allocated);
        Assert.Matches(
            @"the lease was not renewed in time, .* was (killed|stopped) "
                + @"\(.*begun \d+ ms after the deadline, gone after \d+ ms\)",
            Journal
        );
    }

    [Fact]
    public async Task Does_nothing_as_long_as_the_deadline_moves_on()
    {
        var server = _fake.Start();
        _word.TryArm(Now + (10 * Second), Second, leaseId: 1);
        Begin();
        for (var i = 0; i < 3; i++)
        {
            var looked = _word.GuardLookedAt;
            Assert.True(_word.TryArm(Now + (10 * Second), Second, leaseId: 1));
            await WaitUntil("the guard checks again", () => _word.GuardLookedAt > looked);
        }

        Assert.False(server.HasExited);
        _word.TryDisarm();
    }

    [Fact]
    public void Stays_without_an_agent_while_it_is_armed_then_fires_and_goes()
    {
        var server = _fake.Start();
        _word.TryArm(Now + (2 * Second), Second, leaseId: 1);
        _agent.Kill();
        Begin();
        Assert.True(server.WaitForExit(Soon));
        Ended();
        Assert.Equal(1, Says("gone after"));
    }

    [Fact]
    public void Goes_when_nothing_is_armed_and_its_agent_has_gone()
    {
        Begin();
        _agent.Kill();
        Ended();
        Assert.Equal(WordState.Disarmed, _word.State);
    }

    [Fact]
    public void Is_woken_when_a_deadline_comes_before_its_next_look()
    {
        Assert.True(_knocks.Hears);
        var now = Now;
        _word.GuardLookedAt = now;
        _word.TryArm(now + (60 * Second), Second, leaseId: 1);
        Assert.False(Poll.Wait(_knocks.Descriptor, Poll.In, milliseconds: 0));
        _word.TryArm(now + (Second / 2), Second, leaseId: 1);
        Assert.True(Poll.Wait(_knocks.Descriptor, Poll.In, milliseconds: 0));
        _knocks.Forget();
        Assert.False(Poll.Wait(_knocks.Descriptor, Poll.In, milliseconds: 0));
        _word.TryDisarm();
    }

    [Fact]
    public void Gives_way_to_the_guard_that_came_after_it()
    {
        Begin();
        _word.WatchedBy(pid: 1);
        Ended();
    }
}
