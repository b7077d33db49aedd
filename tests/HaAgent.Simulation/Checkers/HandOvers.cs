using HaAgent.Core.Node;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks two invariants: a handover that a candidate confirmed loses no acknowledged commit ("hand-over"), and the
/// winner of an election does not lag by more than <c>maximum_lag_on_failover</c> ("lag").
/// </summary>
internal sealed class HandOvers(SimCluster cluster, Exceptions exceptions)
{
    /// <summary>The time within which a candidate that has confirmed must be promoted.</summary>
    private static readonly TimeSpan Prompt = TimeSpan.FromSeconds(5);

    private readonly Dictionary<SimServer, Ack> _lastAck = [];
    private (SimNode From, Ack Last, TimeSpan At)? _handedOver;

    public long Checked { get; private set; }

    /// <summary>Called when the leader deletes the leader key.</summary>
    public void Released(SimNode node)
    {
        // The iteration that released the lock has ended, so use the last recorded reason. Ignore a commit that is no
        // longer in this server's history: it belongs to an earlier handover.
        _handedOver =
            node.LastReason == ReasonId.HandOverConfirmed
            && _lastAck.TryGetValue(node.Server, out var last)
            && node.Server.Contains(last)
                ? (node, last, cluster.World.Time.Now)
                : null;
    }

    public void Acknowledged(Ack ack) => _lastAck[ack.Server] = ack;

    public void Granted(SimNode node, long? optime)
    {
        // The data directory may have been lost while the request for the lock was in flight.
        var wonElection = node.LastReason == Races.Race && !exceptions.IsLockUnreliable;
        if (wonElection && optime is { } last && node.Server.Directory.Branch is not null)
        {
            Checked++;
            var behind = last - (long)node.Server.Directory.Flushed.Value;
            if (behind > cluster.MaximumLag)
            {
                cluster.Violations.Add(
                    "lag",
                    $"{node} won the election although it was {behind} bytes behind the leader's last position"
                );
            }
        }
    }

    public void BecameWritable(SimNode node)
    {
        if (_handedOver is not { } before || before.From == node)
        {
            return;
        }

        Checked++;
        _handedOver = null;
        if (cluster.World.Time.Now - before.At > Prompt)
        {
            return; // The candidate did not take over. As in any failover, unreplicated commits may be lost.
        }

        // An agent cannot distinguish two timelines that have the same ID.
        if (
            !node.Server.Contains(before.Last)
            && !exceptions.IsLockUnreliable
            && !Races.HasTwin(before.From.Server.Directory.Branch, node.Server.Directory.Branch?.Parent)
        )
        {
            cluster.Violations.Add(
                "hand-over",
                $"{node} took over from {before.From} without the acknowledged commit at {before.Last.Lsn}"
            );
        }
    }
}
