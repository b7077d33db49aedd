using HaAgent.Simulation.Checkers;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Tests.Checkers;

/// <summary>
/// Tests the checker for invariant S4, "no synchronously acknowledged commit is lost", with hand-written event
/// sequences.
/// </summary>
public class CommitDurabilityCheckerTests
{
    private readonly ViolationCollector _violations = new(new SimWorld(1));
    private readonly CommitDurabilityChecker _checker;

    public CommitDurabilityCheckerTests() => _checker = new(_violations);

    [Fact]
    public void ReportsNothing_WhenNewPrimaryHasAllCommits()
    {
        _checker.OnCommitAcknowledged(new(1, IsSynchronous: true));
        _checker.OnCommitAcknowledged(new(2, IsSynchronous: true));
        _checker.OnBecamePrimary("n2", _ => true);
        Assert.Empty(_violations.All);
        Assert.Equal(1, _checker.CheckCount);
    }

    [Fact]
    public void ReportsViolation_WhenNewPrimaryLacksCommit()
    {
        _checker.OnCommitAcknowledged(new(1, IsSynchronous: true));
        _checker.OnCommitAcknowledged(new(2, IsSynchronous: true));
        _checker.OnBecamePrimary("n2", commit => commit.Id == 1);
        var violation = Assert.Single(_violations.All);
        Assert.Equal("S4", violation.Invariant);
        Assert.Contains("commit 2", violation.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void IgnoresAsynchronousCommits()
    {
        _checker.OnCommitAcknowledged(new(1, IsSynchronous: false));
        _checker.OnBecamePrimary("n2", _ => false);
        Assert.Empty(_violations.All);
    }

    [Fact]
    public void ChecksEveryLaterPrimary()
    {
        _checker.OnCommitAcknowledged(new(1, IsSynchronous: true));
        _checker.OnBecamePrimary("n2", _ => true);
        _checker.OnBecamePrimary("n3", _ => false);
        Assert.Contains("n3", Assert.Single(_violations.All).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1, "n2 n3", true)] // Either standby can confirm, so both must be polled.
    [InlineData(1, "n2", false)]
    [InlineData(2, "n2", true)] // Both standbys confirm, so polling one is enough.
    [InlineData(2, "", false)]
    [InlineData(0, "", true)] // Replication is asynchronous.
    public void RequiresPolledMembersToOverlapEveryQuorum(int confirmations, string polled, bool isSafe)
    {
        _checker.OnElected(
            "n2",
            new CommitQuorum(new HashSet<string> { "n2", "n3" }, confirmations),
            polled.Split(' ', StringSplitOptions.RemoveEmptyEntries).ToHashSet()
        );
        Assert.Equal(isSafe, _violations.All.Count == 0);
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
        _checker.OnElected(
            "a",
            new CommitQuorum(new HashSet<string> { "a", "b", "c", "d" }, 2),
            polled.Split(' ').ToHashSet()
        );
        Assert.Equal(isSafe, _violations.All.Count == 0);
    }
}
