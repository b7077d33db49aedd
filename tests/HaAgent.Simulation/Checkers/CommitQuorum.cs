namespace HaAgent.Simulation.Checkers;

/// <summary>The standbys that must confirm a commit at one point in time.</summary>
/// <param name="Voters">The standbys that can confirm a commit.</param>
/// <param name="Confirmations">The number of confirmations required.</param>
internal sealed record CommitQuorum(IReadOnlySet<string> Voters, int Confirmations)
{
    /// <summary>Returns whether every set of voters that could have confirmed a commit has a polled member.</summary>
    public bool IsCoveredBy(IReadOnlySet<string> polled) =>
        Confirmations <= 0 || Voters.Count(voter => !polled.Contains(voter)) < Confirmations;
}
