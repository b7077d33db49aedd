using HaAgent.Core.Effects;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Core.Tests.Loop;

namespace HaAgent.Core.Tests.Jobs;

/// <summary>The local server is at <see cref="Given.Here"/>, and receives nothing more.</summary>
public class The_last_records_of_a_remote_primary
{
    private static readonly Upstream Remote = new(new("10.9.9.9:5432"), "postgres://10.9.9.9:5432");
    private static readonly DivergenceFacts Standby = new() { LeaderInRecovery = true, Unknown = "10.9.9.9:5432 is still in recovery" };

    [Fact]
    public void Are_here_when_it_has_no_more() =>
        Assert.Equal((new JobResult.Done(), 0), Received(Standby with { StandbyHas = Given.Here }));

    [Fact]
    public void Are_not_waited_for_while_it_still_writes() =>
        Assert.Equal((new JobResult.Done(), 0), Received(new() { LeaderSystemIdentifier = Given.SystemId, LeaderTimeline = new(1) }));

    [Fact]
    public void Are_given_up_when_nothing_arrives_for_ten_seconds()
    {
        var (result, seconds) = Received(Standby with { StandbyHas = new(Given.Here.Value + 1) });

        Assert.Contains("commits may be lost", ((JobResult.Failed)result).Detail, StringComparison.Ordinal);
        Assert.Equal(10, seconds);
    }

    [Fact]
    public void Are_given_up_when_it_does_not_answer()
    {
        var (result, seconds) = Received(new() { Unknown = "connection refused" });

        Assert.Contains("connection refused", ((JobResult.Failed)result).Detail, StringComparison.Ordinal);
        Assert.Equal(10, seconds);
    }

    private static (JobResult Result, int Seconds) Received(DivergenceFacts there)
    {
        using var time = new VirtualTime();
        var begun = time.Now;
        (JobResult, int)? ended = null;
        time.Run(TimeSpan.FromMinutes(1), async () =>
        {
            var result = await new LastRecords(new RunningPrimary(time) { Other = there }, time).ReceiveAsync(Remote, CancellationToken.None);
            ended = (result, (int)(time.Now - begun).TotalSeconds);
        });
        return ended!.Value; // a minute is enough
    }
}
