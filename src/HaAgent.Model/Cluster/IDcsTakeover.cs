using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster;

/// <summary>What an early takeover needs from the DCS. The remarks of <see cref="IDcs"/> apply.</summary>
public interface IDcsTakeover
{
    /// <summary>
    /// Updates <see cref="IDcs.Latest"/> with a linearizable read. Where the client chooses the server, it does not
    /// wait for the usual timeout before it turns to another one, because its server may be on the lost host.
    /// </summary>
    /// <returns>Whether the DCS has responded by the deadline.</returns>
    Task<bool> RefreshAsync(Instant deadline, CancellationToken cancellationToken);

    /// <summary>
    /// Takes the leader lock from its holder, and removes the holder's member key as the end of its lease would.
    /// The same write adds the holder to <see cref="ClusterState.Deposed"/>.
    /// </summary>
    /// <param name="basis">
    /// The snapshot of the decision. The request fails if the leader key, <c>/sync</c> or the challenge has changed
    /// since, however late it arrives. It also fails after a change of <c>/config</c> or of the holder's member key,
    /// which Kubernetes can check only before the write.
    /// </param>
    Task<LeaseResult> TakeOverAsync(ClusterState basis, Instant deadline, CancellationToken cancellationToken);
}
