using HaAgent.Features.Health.Server;
using HaAgent.Model.Findings;
using HaAgent.Model.Values;

namespace HaAgent.Features.Tests.Health.Server;

public class CommitProgressTests
{
    /// <param name="rounds">What each round of 10 s sees: a commit (c), failed (f) or blocked (b) writes.</param>
    [Theory]
    [InlineData("c c - -", null)]
    [InlineData("c f", Severity.Warning)]
    [InlineData("c cf cf", null)] // Other writes commit.
    [InlineData("c cf -", null)]
    [InlineData("c f - - -", null)] // The client has given up.
    [InlineData("c b", Severity.Critical)]
    [InlineData("c cb", null)]
    public void DistinguishesStoppedWritesFromAnIdleServer(string rounds, Severity? expected)
    {
        var progress = new CommitProgress();
        var counter = 0L;
        var now = Instant.Zero;
        FailedWrites? failures = null;
        Finding? last = null;
        foreach (var round in rounds.Split(' ').Select(text => text.ToHashSet()))
        {
            now += TimeSpan.FromSeconds(10);
            counter += round.Contains('c') ? 1 : 0;
            failures = round.Contains('f') ? new((failures?.Count ?? 0) + 5, "ERROR", now) : failures;
            last = progress.Observe(counter, areBlocked: round.Contains('b'), failures, now);
        }

        Assert.Equal(expected, last?.Severity);
        Assert.Equal(rounds.EndsWith("cb", StringComparison.Ordinal), progress.IsUndecided);
    }
}
