using HaAgent.Model.Values;

namespace HaAgent.Core.Node;

/// <summary>
/// A procedure that spans several iterations of the HA loop, such as a switchover or a restart. A node runs at most one
/// at a time.
/// </summary>
public closed record Procedure
{
    /// <summary>
    /// The name of the procedure, as shown in the "already in progress" response to a conflicting request.
    /// </summary>
    public abstract string Label { get; }

    /// <summary>
    /// Whether the procedure has finished. A finished procedure is kept in <see cref="NodeState.LastProcedure"/>.
    /// </summary>
    public virtual bool IsFinished => false;

    /// <summary>
    /// Whether this is a restart or a reinitialization that an operator has requested. Starting such a procedure
    /// clears any backoff from earlier failures.
    /// </summary>
    public virtual bool IsOperatorRequested => false;

    /// <summary>Whether the procedure will stop the local server as soon as it can.</summary>
    public virtual bool WillStopServer => false;

    /// <summary>Whether the procedure will replace the data directory.</summary>
    public virtual bool ReplacesData => false;

    /// <summary>Whether the procedure bootstraps a new cluster.</summary>
    public virtual bool CreatesCluster => false;

    /// <summary>
    /// When the server completed a clean shutdown for this procedure, or null if no such shutdown has completed.
    /// </summary>
    public virtual Instant? ShutdownCompletedAt => null;

    /// <summary>
    /// Returns the state to publish in the member key during the procedure, or null to publish the observed state.
    /// </summary>
    public virtual PostgresState? GetPublishedState(NodeView view) => null;

    /// <summary>
    /// Returns the role to publish in the member key during the procedure, or null to publish the observed role.
    /// </summary>
    public virtual PostgresRole? GetPublishedRole(NodeView view) => null;

    /// <summary>Applies an event to the procedure.</summary>
    /// <param name="nodeEvent">The event.</param>
    /// <param name="state">
    /// The node's state. The event has already been applied to every part of that state except this procedure.
    /// </param>
    /// <returns>The updated procedure, or null if the procedure has ended and has no result to keep.</returns>
    internal abstract Procedure? Apply(NodeEvent nodeEvent, NodeState state);
}
