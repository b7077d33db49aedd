using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Contracts;

/// <summary>
/// An agent's connection to the DCS: the operations of the HA loop, and those that startup, reloads and the metrics
/// need.
/// </summary>
public interface IAgentDcs : IDcs, INameConflictDcs
{
    /// <summary>Raised before this process attaches its member key to the lease. Handlers must not block.</summary>
    event Action<LeaseId>? WritingMemberKey;

    /// <inheritdoc cref="IDcsBackend.Name"/>
    string Name { get; }

    /// <summary>The error message of the last failed call; empty if no call has failed.</summary>
    string LastFailure { get; }

    /// <summary>
    /// The error if the credentials are wrong or missing, or if an address leads to an unsupported proxy; otherwise
    /// null. A successful call clears it.
    /// </summary>
    ConfigurationException? ConfigurationError { get; }

    /// <summary>The round-trip times of all requests since startup, except those that wait for a change.</summary>
    DelayHistogram RoundTrips { get; }

    /// <summary>The check that must pass before this node joins the cluster; null if the backend needs none.</summary>
    IJoinCheck? JoinCheck => null;

    /// <summary>Checks that this client may read the keys and write the leader key. Changes nothing.</summary>
    /// <returns>The error message, or null if the client has that access.</returns>
    Task<string?> FindAccessProblemAsync(TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>Starts to publish this member in the service discovery of the DCS.</summary>
    /// <param name="describe">
    /// Returns the member's current state, or null if clients must not find the member. It is called on any thread.
    /// </param>
    /// <returns>Null if the DCS has no service discovery. The caller disposes the result before this object.</returns>
    IServiceRegistry? StartServiceRegistry(Func<ServiceInstance?> describe) => null;

    /// <summary>Applies those settings of a reloaded configuration that can change at run time.</summary>
    /// <param name="reloaded">It is ignored if it is another kind of DCS, because that requires a restart.</param>
    Task ReloadAsync(IDcsBackend reloaded, CancellationToken cancellationToken);
}
