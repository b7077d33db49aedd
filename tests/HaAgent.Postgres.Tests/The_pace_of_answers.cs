using HaAgent.Core.Model;
using HaAgent.Postgres.Sql;

namespace HaAgent.Postgres.Tests;

public class The_pace_of_answers
{
    private static readonly Instant Start = Instant.Zero + TimeSpan.FromHours(1);

    [Theory]
    [InlineData(0.1)]
    [InlineData(0.7)]
    [InlineData(5)]
    public void Is_bounded_in_a_crowd_of_which_nobody_waits_long(double milliseconds)
    {
        var (pace, now) = (new AnswerPace(), Start);
        for (var reading = 0; reading < 800; reading++)
        {
            var pause = pace.PauseAt(now);
            Assert.InRange(pause.TotalMilliseconds, 0, 20);
            now += pause;
            pace.Begin(now);
            now += TimeSpan.FromMilliseconds(milliseconds);
        }

        Assert.True(now + pace.PauseAt(now) - Start >= TimeSpan.FromSeconds(2), $"800 probes took {now - Start}");
    }

    [Fact]
    public void Keeps_nobody_waiting_when_a_few_ask_now_and_then()
    {
        var pace = new AnswerPace();
        for (var reading = 0; reading < 800; reading++)
        {
            var now = Start + (reading / 8 * TimeSpan.FromMilliseconds(20));
            Assert.Equal(TimeSpan.Zero, pace.PauseAt(now));
            pace.Begin(now);
        }
    }
}
