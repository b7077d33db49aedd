using HaAgent.Simulation.Checkers;

namespace HaAgent.Simulation.Tests.Checkers;

public class CommitQuorumTests
{
    [Theory]
    [InlineData(1, "n2 n3", true)] // Either standby can confirm, so both must be polled.
    [InlineData(1, "n2", false)]
    [InlineData(2, "n2", true)] // Both standbys confirm, so polling one is enough.
    [InlineData(2, "", false)]
    [InlineData(0, "", true)] // Replication is asynchronous.
    public void RequiresPolledMembersToOverlapEveryQuorum(int confirmations, string polled, bool isSafe)
    {
        var quorum = new CommitQuorum(new HashSet<string> { "n2", "n3" }, confirmations);
        Assert.Equal(isSafe, quorum.IsCoveredBy(polled.Split(' ').ToHashSet()));
    }

    /// <summary>
    /// With <c>ANY 2</c> of four voters, any three polled voters include one from every pair that could have confirmed
    /// a commit. Two polled voters do not.
    /// </summary>
    [Theory]
    [InlineData("a b c", true)]
    [InlineData("a b", false)]
    [InlineData("a b x", false)] // x is not a voter and does not count.
    public void RequiresThreePolledVoters_WhenTwoOfFourConfirm(string polled, bool isSafe)
    {
        var quorum = new CommitQuorum(new HashSet<string> { "a", "b", "c", "d" }, 2);
        Assert.Equal(isSafe, quorum.IsCoveredBy(polled.Split(' ').ToHashSet()));
    }
}
