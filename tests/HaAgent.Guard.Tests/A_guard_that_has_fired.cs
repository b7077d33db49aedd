using System.IO.Pipes;

namespace HaAgent.Guard.Tests;

public sealed class A_guard_that_has_fired : GuardOnAThread
{
    [Fact]
    public async Task Ends_whatever_is_started_after_it_has_fired_until_the_word_is_reset()
    {
        _fake.StartStubborn();
        _word.TryArm(1, margin: 4, leaseId: 1);
        Begin();
        await WaitUntil("the exit of the first server is logged", () => Says("gone after") == 1);
        // .NET notices the exit of a child process with a short delay.
        await WaitUntil("only the fake agent is left", () => _fake.Alive == 1);
        var second = _fake.Start();
        Assert.True(second.WaitForExit(Soon));
        await WaitUntil("the second server is logged", () => Says("was running after the guard had fired") == 1);
        Assert.Equal(1, Says("the lease was not renewed in time"));
        _word.Reset();
        var third = _fake.Start();
        var looked = _word.GuardLookedAt;
        await WaitUntil("the guard has checked twice", () => _word.GuardLookedAt > looked + (Second / 4));
        Assert.False(third.HasExited);
    }

    [Fact]
    public async Task Tries_once_a_second_to_end_what_cannot_be_ended_and_stays()
    {
        _diskHangs = true;
        var server = _fake.Start();
        _word.TryArm(1, margin: 4, leaseId: 1);
        _agent.Kill();
        Begin();
        await WaitUntil("two attempts have finished", () =>
            !_triedAt.IsEmpty && _triedAt.Last() > _triedAt.First() + (2 * Second) && Says("has not exited yet") > 0
        );
        var tries = _triedAt.ToArray();
        Assert.InRange(tries.Count(at => at < tries[0] + Second), 1, 20); // the signals of one attempt
        Assert.Equal(WordState.Fired, _word.State);
        Assert.True(_thread!.IsAlive);
        Assert.Equal((1, 0), (Says("has not exited yet"), Says("gone after")));
        _diskHangs = false;
        Assert.True(server.WaitForExit(Soon));
        Ended();
        Assert.Equal((1, 1), (Says("has not exited yet"), Says("gone after")));
    }

    [Fact]
    public void Leaves_no_firing_behind_that_would_end_what_is_started_by_hand_later()
    {
        var server = _fake.Start();
        _word.TryArm(1, margin: 4, leaseId: 1);
        _agent.Kill();
        Begin();
        Assert.True(server.WaitForExit(Soon));
        Ended();
        _fake.Start(); // an operator starts a server by hand
        using var next = DeadlineWord.Open(_run.Path, _fake.DataDirectory); // an agent starts later
        Assert.Equal((WordState.Disarmed, null), (next.State, next.Predecessor));
    }

    [Fact]
    public async Task Leaves_the_firing_to_its_agent_while_that_is_there()
    {
        var server = _fake.Start();
        _word.TryArm(1, margin: 4, leaseId: 1);
        Begin();
        Assert.True(server.WaitForExit(Soon));
        var looked = _word.GuardLookedAt;
        await WaitUntil("the guard has run for two more seconds", () => _word.GuardLookedAt > looked + (2 * Second));
        Assert.Equal(WordState.Fired, _word.State);
    }

    /// <summary>
    /// A write to a log file on a hung disk would block the guard while a new server may be starting.
    /// </summary>
    [Fact]
    public async Task Tries_again_to_say_what_nobody_read_only_when_the_firing_is_over()
    {
        const int PipeRoom = 65536;
        using var reader = new AnonymousPipeServerStream(PipeDirection.In);
        using var writer = new AnonymousPipeClientStream(PipeDirection.Out, reader.ClientSafePipeHandle);
        writer.Write(new byte[PipeRoom]);
        var isSaid = () => Poll.Wait((int)reader.SafePipeHandle.DangerousGetHandle(), Poll.In, milliseconds: 0);
        var server = _fake.Start();
        _word.TryArm(1, margin: 4, leaseId: 1);
        Begin(reader.ClientSafePipeHandle);
        Assert.True(server.WaitForExit(Soon));
        var ended = Now;
        // Allow for one termination attempt plus the write timeout.
        await WaitUntil("the write has timed out", () => _word.GuardLookedAt > ended + (3 * Second));
        reader.ReadExactly(new byte[PipeRoom]);
        var read = Now;
        await WaitUntil("the guard has checked twice", () => _word.GuardLookedAt > read + (Second / 4));
        Assert.False(isSaid());
        _word.Reset();
        await WaitUntil("the message is written", isSaid);
    }

    [Fact]
    public void Spares_what_was_started_after_the_word_was_reset_however_long_it_was_held_up()
    {
        var innocent = _fake.Start();
        _word.TryArm(1, margin: 4, leaseId: 1);
        Assert.True(_word.TryFire(1));
        _word.Reset(); // the agent resets the record just before the guard kills
        _server.Kill();
        Assert.False(innocent.HasExited);
    }
}
