using HaAgent.Core.Node;
using HaAgent.Simulation.Running;

namespace HaAgent.Simulation.Tests;

/// <summary>Runs the scenarios that cover the decisions that random histories rarely reach.</summary>
public class The_rare_decisions
{
    private const string Folder = "Rules";

    public static TheoryData<string> Transcripts => Tales.In(Folder);

    [Fact]
    public void Leave_out_none_that_histories_need_not_reach()
    {
        var made = Tales.DecidedIn(Folder).Union(Tales.DecidedIn("Regressions")).ToHashSet();
        Assert.Empty(Deeds.ByTranscriptOnly.Except(made));
        Assert.Empty(made.Except(Deeds.All));
    }

    [Fact]
    public void And_the_common_ones_have_every_reason_among_them() =>
        Assert.Empty(Enum.GetValues<ReasonId>().Except(Deeds.All.Select(deed => deed.Why)));

    [Theory]
    [MemberData(nameof(Transcripts))]
    public void Are_made(string transcript) => Tales.Play(Folder, transcript, seeds: 3);
}
