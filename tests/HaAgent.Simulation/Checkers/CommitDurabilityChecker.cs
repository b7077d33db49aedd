using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Checkers;

/// <summary>A commit that was acknowledged to a client.</summary>
/// <param name="Id">A unique identifier.</param>
/// <param name="IsSynchronous">
/// True if the required synchronous standbys had confirmed the commit. An asynchronous commit may be lost in a
/// failover. This includes commits made while a non-strict synchronous mode had no standby.
/// </param>
internal readonly record struct AcknowledgedCommit(long Id, bool IsSynchronous);

/// <summary>The standbys that must confirm a commit at one point in time.</summary>
/// <param name="Voters">The standbys that can confirm a commit.</param>
/// <param name="Confirmations">The number of confirmations required.</param>
internal sealed record CommitQuorum(IReadOnlySet<string> Voters, int Confirmations);

/// <summary>Checks invariant S4: every later primary has each synchronously acknowledged commit.</summary>
/// <remarks>
/// There are two checks. The first looks for an actual loss on a new primary. The second verifies that the members
/// polled before the promotion overlap with every set of standbys that could have confirmed a commit. It detects an
/// unsafe election even if no commit happened to be lost.
/// </remarks>
internal sealed class CommitDurabilityChecker(ViolationCollector violations)
{
    private readonly List<AcknowledgedCommit> _synchronousCommits = [];

    public int CheckCount { get; private set; }

    public void OnCommitAcknowledged(AcknowledgedCommit commit)
    {
        if (commit.IsSynchronous)
        {
            _synchronousCommits.Add(commit);
        }
    }

    /// <summary>Stops checking all commits that were acknowledged so far.</summary>
    public void Forget() => _synchronousCommits.Clear();

    /// <returns>Whether any commit matched.</returns>
    public bool Forget(Predicate<AcknowledgedCommit> isExempt) => _synchronousCommits.RemoveAll(isExempt) > 0;

    /// <param name="hasCommit">Returns true if the new primary has the commit.</param>
    public void OnBecamePrimary(string server, Func<AcknowledgedCommit, bool> hasCommit)
    {
        CheckCount++;
        foreach (var commit in _synchronousCommits)
        {
            if (!hasCommit(commit))
            {
                violations.Add("S4", $"{server} became primary without the synchronous commit {commit.Id}");
            }
        }
    }

    /// <param name="quorum">The quorum in effect when the former primary may have acknowledged its last commit.</param>
    /// <param name="polled">The members whose WAL positions the winner knew, including the winner itself.</param>
    public void OnElected(string server, CommitQuorum quorum, IReadOnlySet<string> polled)
    {
        CheckCount++;
        if (quorum.Confirmations <= 0)
        {
            return; // Replication was asynchronous.
        }

        // If enough voters were not polled, they could have confirmed a commit that no polled member has.
        var unpolled = quorum.Voters.Count(voter => !polled.Contains(voter));
        if (unpolled >= quorum.Confirmations)
        {
            violations.Add(
                "S4",
                $"{server} was elected after polling {string.Join(", ", polled.Order(StringComparer.Ordinal))}, but "
                    + $"the other {unpolled} of {quorum.Voters.Count} voters could have confirmed a commit "
                    + $"({quorum.Confirmations} required)"
            );
        }
    }
}
