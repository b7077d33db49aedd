namespace HaAgent.Model.Settings;

/// <summary>The ways in which this member informs HAProxy, besides the HTTP checks.</summary>
/// <param name="AgentCheckPort">The port for agent checks, which the member key publishes, or null.</param>
/// <param name="PushesLeader">Whether the agent pushes the leader's state to the runtime API.</param>
public readonly record struct HaProxyUsage(int? AgentCheckPort, bool PushesLeader);
