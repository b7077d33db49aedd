namespace HaAgent.Simulation.Checkers;

/// <summary>A commit that was acknowledged to a client.</summary>
/// <param name="Id">A unique identifier.</param>
/// <param name="Promised">
/// True if the required synchronous standbys had confirmed the commit. An asynchronous commit may be lost in a
/// failover. This includes commits made while a non-strict synchronous mode had no standby.
/// </param>
internal readonly record struct AcknowledgedCommit(long Id, bool Promised);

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
internal sealed class PromisedCommits(Violations violations)
{
    private readonly List<AcknowledgedCommit> _promised = [];

    public int Checked { get; private set; }

    public void Acknowledged(AcknowledgedCommit commit)
    {
        if (commit.Promised)
        {
            _promised.Add(commit);
        }
    }

    /// <summary>Stops checking all commits that were acknowledged so far.</summary>
    public void Forget() => _promised.Clear();

    /// <returns>Whether any commit matched.</returns>
    public bool Forget(Predicate<AcknowledgedCommit> isExcused) => _promised.RemoveAll(isExcused) > 0;

    /// <param name="has">Returns true if the new primary has the commit.</param>
    public void BecamePrimary(string server, Func<AcknowledgedCommit, bool> has)
    {
        Checked++;
        foreach (var commit in _promised)
        {
            if (!has(commit))
            {
                violations.Add("S4", $"{server} became primary without the synchronous commit {commit.Id}");
            }
        }
    }

    /// <param name="quorum">The quorum in effect when the former primary may have acknowledged its last commit.</param>
    /// <param name="seen">The members whose WAL positions the winner knew, including the winner itself.</param>
    public void Promoted(string server, CommitQuorum quorum, IReadOnlySet<string> seen)
    {
        Checked++;
        if (quorum.Confirmations <= 0)
        {
            return; // Replication was asynchronous.
        }

        // If enough voters were not polled, they could have confirmed a commit that no polled member has.
        var unseen = quorum.Voters.Count(voter => !seen.Contains(voter));
        if (unseen >= quorum.Confirmations)
        {
            violations.Add(
                "S4",
                $"{server} was elected after polling {string.Join(", ", seen.Order(StringComparer.Ordinal))}, but "
                    + $"the other {unseen} of {quorum.Voters.Count} voters could have confirmed a commit "
                    + $"({quorum.Confirmations} required)"
            );
        }
    }
}
