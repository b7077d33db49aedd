using HaAgent.Simulation.Running;

namespace HaAgent.Simulation.Tests;

public class Histories
{
    /// <summary>With fewer histories, a rare event can be missing by chance.</summary>
    private const int EnoughToJudgeCoverage = 300;

    /// <summary>
    /// The seeds are fixed, so the result is the same on every machine. <c>./build.sh sim</c> runs more.
    /// </summary>
    [Fact]
    public void Of_whole_clusters_violate_nothing_and_cover_what_they_are_to_cover()
    {
        var campaign = new Campaign();
        campaign.Run(from: 1, Extent.Histories, Environment.ProcessorCount, stopAtFirst: false);
        var report = new StringWriter();
        Report.Summary(campaign, report);
        foreach (var failed in campaign.Failed.Take(2))
        {
            Report.Failure(failed, report);
        }

        var covered = Extent.Histories < EnoughToJudgeCoverage || CoverageRules.Check(campaign, report);
        TestContext.Current.SendDiagnosticMessage(report.ToString());
        Assert.True(campaign.Failed.Count == 0 && covered, report.ToString());
        Assert.Distinct(campaign.Hashes.Values); // Each seed must produce a different history.
    }

    public static TheoryData<ulong> RepeatedSeeds => [.. new ulong[] { 8, 7 }.Take(Extent.Seeds)];

    [Theory]
    [MemberData(nameof(RepeatedSeeds))]
    public void Of_one_seed_are_the_same_to_the_byte(ulong seed)
    {
        static string Journal(ulong seed)
        {
            var (_, history) = Outcome.Of(seed, prepared => prepared.World.Journal.Keeps = true);
            return history.World.Journal.Text;
        }

        var first = Journal(seed);
        Assert.NotEmpty(first);
        Assert.Equal(first, Journal(seed));
    }
}
