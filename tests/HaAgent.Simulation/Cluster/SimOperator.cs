using HaAgent.Core.State.Requests;
using HaAgent.Model.Values;
using HaAgent.Runtime.Requests;
using HaAgent.Simulation.Agents;

namespace HaAgent.Simulation.Cluster;

/// <summary>Sends the operator's requests, such as a switchover, to the agents.</summary>
internal sealed class SimOperator(SimCluster cluster)
{
    private readonly List<(SimAgent Agent, PendingRequest Pending)> _requests = [];

    /// <summary>
    /// The time of the operator's last request. For a scheduled request, this is the time at which it is due.
    /// </summary>
    public TimeSpan LastRequestAt { get; private set; } = TimeSpan.MinValue / 2;

    /// <summary>The requests that the operator has sent, with the agents that received them.</summary>
    public IReadOnlyList<(SimAgent Agent, PendingRequest Pending)> Requests => _requests;

    /// <summary>Records the time of a request that goes to the DCS rather than to an agent.</summary>
    public void RecordRequest() => LastRequestAt = cluster.World.Time.Now;

    /// <summary>Queues a request at the node's agent, as its REST API does.</summary>
    /// <param name="effectDelay">For a scheduled request, the delay until it is due.</param>
    public void SendRequest(SimNode node, OperatorRequest request, TimeSpan effectDelay = default)
    {
        LastRequestAt = cluster.World.Time.Now + effectDelay;
        if (request is OperatorRequest.Restart or OperatorRequest.ScheduleRestart && LastRequestAt > node.RestartDueAt)
        {
            node.RestartDueAt = LastRequestAt;
        }

        if (node.Agent is { } agent && agent.Requests.TryEnqueue(request) is { } pending)
        {
            _requests.Add((agent, pending));
        }
    }

    /// <summary>Sends <c>POST /switchover</c> to the leader's agent.</summary>
    /// <param name="candidate">The new leader, or null for any eligible member.</param>
    public void Switchover(SimNode leader, SimNode? candidate)
    {
        SendRequest(
            leader,
            new OperatorRequest.Switchover(new(leader.Name), candidate is null ? NodeName.None : new(candidate.Name))
        );
    }

    /// <summary>Sends <c>POST /failover</c> to the leader's agent or, without a leader, to the candidate's.</summary>
    public void Failover(SimNode candidate, bool allowDataLoss = false)
    {
        SendRequest(cluster.LeaderNode ?? candidate, new OperatorRequest.Failover(new(candidate.Name), allowDataLoss));
    }

    /// <summary>Clears a scheduled switchover, as <c>DELETE /switchover</c> does.</summary>
    public void CancelScheduledSwitchover()
    {
        if (
            cluster.Etcd.Find(SimCluster.Prefix + "failover") is { Value: var value }
            && value.Contains("scheduled_at", StringComparison.Ordinal)
        )
        {
            cluster.Etcd.Faults.Put(SimCluster.Prefix + "failover", "{}");
        }
    }
}
