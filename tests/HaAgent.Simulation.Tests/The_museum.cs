using HaAgent.Core.Leadership;

namespace HaAgent.Simulation.Tests;

/// <summary>Runs the regression scenarios, which reproduce known failures of high-availability tools.</summary>
public class The_museum
{
    private const string Folder = "Regressions";

    public static TheoryData<string> Transcripts => Tales.In(Folder);

    [Fact]
    public void Has_at_least_twenty_five_pieces() => Assert.InRange(Transcripts.Count, 25, 999);

    [Fact]
    public void Tells_the_events_of_a_node_beside_its_decisions()
    {
        var lines = Tales.Journal(Folder, "01-agent-stalled", seed: 1);
        Assert.Contains(lines, line => line.Contains($"~ {nameof(LeaseAnswered)}: ", StringComparison.Ordinal));
        Assert.Contains(lines, line => line.Contains("(rule ", StringComparison.Ordinal));
    }

    [Theory]
    [MemberData(nameof(Transcripts))]
    public void Ends_well(string transcript) => Tales.Play(Folder, transcript, seeds: 5);
}
