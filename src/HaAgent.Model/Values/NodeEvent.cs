namespace HaAgent.Model.Values;

/// <summary>An event on this node. The node's state changes only by applying events.</summary>
/// <remarks>
/// An event carries all the data that the state change needs, so applying it reads neither the clock nor the settings.
/// Replaying the same events therefore produces the same state.
/// </remarks>
public abstract record NodeEvent;
