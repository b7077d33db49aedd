using HaAgent.Features.Health.Server;
using HaAgent.Model.Findings;
using HaAgent.Model.Values;

namespace HaAgent.Features.Tests.Health.Server;

public class CommitProgressTests
{
    /// <param name="rounds">
    /// What each round of 10 s sees: commits (c), known (e) or other (o) errors, blocked writes (b).
    /// With (p), the errors are past: they are still reported, but the log has no new ones.
    /// </param>
    [Theory]
    [InlineData("- c c e", true)]
    [InlineData("- c c e ce e", true)] // Autovacuum commits once.
    [InlineData("- c c e ce ce e", false)] // The errors are those of another client.
    [InlineData("- c c e ce e ce e ce e", false)] // A job commits now and then, and another client fails.
    [InlineData("- c c ep", false)] // An operator has run a script whose last statements failed.
    [InlineData("- c c op op", false)]
    [InlineData("- c c ep e", true)] // A client retries slowly.
    [InlineData("- c e e", false)]
    [InlineData("- c c - - - - - - e", false)]
    [InlineData("- c c - -", false)]
    [InlineData("- ce ce ce eo", true)]
    [InlineData("- b", true)]
    [InlineData("- cb", false)]
    public void DistinguishesStoppedWritesFromAnIdleServer(string rounds, bool hasStopped)
    {
        var (progress, counter, now) = (new CommitProgress(), 0L, default(Instant));
        var errorCount = 0;
        Finding? last = null;
        foreach (var round in rounds.Split(' ').Select(text => text.ToHashSet()))
        {
            now += TimeSpan.FromSeconds(10);
            counter += round.Contains('c') ? 1 : 0;
            Finding[] faults = round.Contains('e') ? [FindingCatalog.LoginsRefused.Warning("", null, "", "")] : [];
            var otherError = round.Contains('o') ? "ERROR" : null;
            last = Observe();
            if (progress.IsUndecided && !round.Contains('c'))
            {
                now += CommitProgress.MinStandstill;
                last = Observe();
            }

            Finding? Observe()
            {
                errorCount += round.Overlaps("eo") && !round.Contains('p') ? 1 : 0;
                return progress.Observe(
                    counter,
                    (round.Contains('b'), AreFailing: false),
                    faults,
                    otherError,
                    errorCount,
                    now
                );
            }
        }

        Assert.Equal(hasStopped, last is not null);
        Assert.Equal(hasStopped && rounds.EndsWith('b'), last?.Severity == Severity.Critical);
    }

    [Fact]
    public void NeedsASecondObservation_WhenTheErrorsAreSeenTogetherWithTheLastCommits()
    {
        var (progress, now) = (new CommitProgress(), Instant.Zero + TimeSpan.FromSeconds(10));
        progress.Observe(counter: 1, writes: default, [], otherError: null, errorCount: 0, Instant.Zero);
        Assert.False(progress.IsUndecided);

        Assert.Null(progress.Observe(counter: 9, writes: default, [], "ERROR", errorCount: 5, now));
        Assert.True(progress.IsUndecided);

        now += CommitProgress.MinStandstill;
        Assert.NotNull(progress.Observe(counter: 9, writes: default, [], "ERROR", errorCount: 6, now));
    }
}
