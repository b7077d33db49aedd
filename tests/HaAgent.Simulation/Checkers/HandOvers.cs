using HaAgent.Core.Node;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>A hand-over that a candidate confirmed loses nothing; a race is won by nobody who lags too much.</summary>
internal sealed class HandOvers(SimCluster cluster, Exceptions exceptions)
{
    /// <summary>A candidate that has confirmed takes over within so long, promotion and all.</summary>
    private static readonly TimeSpan Prompt = TimeSpan.FromSeconds(5);

    private readonly Dictionary<SimServer, Ack> _lastAck = [];
    private (SimNode From, Ack Last, TimeSpan At)? _handedOver;

    public long Checked { get; private set; }

    /// <summary>The leader key was deleted by its holder.</summary>
    public void Released(SimNode node)
    {
        // The turn that released it is over; what counts is the last one that did more than wait.
        // What it acknowledged before its history was replaced by another's is another hand-over's.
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
        // Its directory may have gone while its request was on the way.
        if (
            node.LastReason == Races.Race
            && optime is { } last
            && !exceptions.IsLockUnreliable
            && node.Server.Directory.Branch is not null
        )
        {
            Checked++;
            var behind = last - (long)node.Server.Directory.Flushed.Value;
            if (behind > cluster.MaximumLag)
            {
                cluster.Violations.Add(
                    "lag",
                    $"{node} won the race {behind} bytes behind the last position of the leader"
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
            return; // who had confirmed did not come; what was not replicated may be lost, as in any failover
        }

        // No agent can tell two timelines of one number from each other.
        if (
            !node.Server.Contains(before.Last)
            && !exceptions.IsLockUnreliable
            && !Races.HasTwin(before.From.Server.Directory.Branch, node.Server.Directory.Branch?.Parent)
        )
        {
            cluster.Violations.Add(
                "hand-over",
                $"{node} took over from {before.From} without {before.Last.Lsn}, which {before.Last.Server.Name} had acknowledged"
            );
        }
    }
}
