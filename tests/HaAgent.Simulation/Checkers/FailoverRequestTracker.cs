using System.Text.Json;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>Tracks the candidate that an operator has named in the <c>/failover</c> key.</summary>
internal sealed class FailoverRequestTracker(SimCluster cluster)
{
    private StoredRequest? _requestAtLockChange;

    /// <summary>
    /// Remembers the current request, because the key may be cleared before the new leader is promoted.
    /// </summary>
    public void OnLockAcquired() => _requestAtLockChange = ReadRequest();

    /// <summary>Returns true if the node is the candidate of a switchover or a failover.</summary>
    public bool IsCandidate(SimNode node) =>
        _requestAtLockChange?.Candidate == node.Name || ReadRequest()?.Candidate == node.Name;

    /// <summary>
    /// Returns true if the node is the candidate of a manual failover, in which the operator accepts data loss.
    /// </summary>
    public bool IsForced(SimNode node)
    {
        var failover = new StoredRequest(node.Name, IsSwitchover: false);
        return _requestAtLockChange == failover || ReadRequest() == failover;
    }

    private StoredRequest? ReadRequest()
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

    private sealed record StoredRequest(string Candidate, bool IsSwitchover);
}
