using System.Text.Json;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>Which node an operator has named in <c>/failover</c>.</summary>
internal sealed class ManualFailovers(SimCluster cluster)
{
    private Request? _atGrant;

    /// <summary>
    /// The leader key has changed hands. The request that caused it may be cleared before the promotion.
    /// </summary>
    public void Granted() => _atGrant = Stored();

    /// <summary>The node is the candidate of a switchover or a failover.</summary>
    public bool IsCandidate(SimNode node) => _atGrant?.Candidate == node.Name || Stored()?.Candidate == node.Name;

    /// <summary>The node is the candidate of a failover, so the operator accepts the loss of what it lacks.</summary>
    public bool IsForced(SimNode node)
    {
        var failover = new Request(node.Name, IsSwitchover: false);
        return _atGrant == failover || Stored() == failover;
    }

    private Request? Stored()
    {
        if (cluster.Etcd.Find(SimCluster.Prefix + "failover") is not { } stored)
        {
            return null;
        }

        using var request = JsonDocument.Parse(stored.Value);
        return request.RootElement.TryGetProperty("member", out var member)
            ? new(member.GetString() ?? "", request.RootElement.TryGetProperty("leader", out _))
            : null;
    }

    private sealed record Request(string Candidate, bool IsSwitchover);
}
