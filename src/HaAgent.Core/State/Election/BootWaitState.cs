using HaAgent.Model.Cluster;

namespace HaAgent.Core.State.Election;

/// <summary>The wait of <c>haagent.wait_for_peer_after_boot</c>, until it ends for this boot of the host.</summary>
/// <param name="RequestAtStart">
/// The version of <c>/failover</c> in this agent's first reading of the DCS; null before that reading.
/// </param>
public sealed record BootWaitState(DcsVersion? RequestAtStart);
