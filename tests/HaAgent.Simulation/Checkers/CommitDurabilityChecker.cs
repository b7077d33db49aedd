using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Checkers;

/// <summary>A commit that was acknowledged to a client.</summary>
/// <param name="Id">A unique identifier.</param>
/// <param name="IsSynchronous">
/// True if the required synchronous standbys had confirmed the commit. Otherwise the commit may be lost in a failover,
/// even if it was made in non-strict synchronous mode while there was no standby.
/// </param>
internal readonly record struct AcknowledgedCommit(long Id, bool IsSynchronous);

/// <summary>The standbys that must confirm a commit at one point in time.</summary>
/// <param name="Voters">The standbys that can confirm a commit.</param>
/// <param name="Confirmations">The number of confirmations required.</param>
internal sealed record CommitQuorum(IReadOnlySet<string> Voters, int Confirmations);

/// <summary>Checks invariant S4: a synchronously acknowledged commit is present on every later primary.</summary>
/// <remarks>
/// There are two checks. The first looks for an actual loss on a new primary. The second verifies that the members
/// polled before the promotion overlap with every set of standbys that could have confirmed a commit. That check
/// detects an unsafe election even if no commit happened to be lost.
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

    /// <summary>Stops checking the commits that match <paramref name="isExempt"/>.</summary>
    /// <returns>True if any commit matched.</returns>
    public bool Forget(Predicate<AcknowledgedCommit> isExempt) => _synchronousCommits.RemoveAll(isExempt) > 0;

    /// <summary>Checks that the new primary has every synchronous commit.</summary>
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

    /// <summary>Checks that the election winner polled enough standbys to have seen every synchronous commit.</summary>
    /// <param name="quorum">The quorum that was in effect for the former primary's last commit.</param>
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
