using HaAgent.Core.Model;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Kernel;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Reads changes from the operator's logical slot, from whoever leads, and is away at times. A slot that is ahead of it would skip changes.
/// </summary>
internal sealed class Subscriber(SimCluster cluster)
{
    private readonly Chance _chance = cluster.World.Stream("subscriber");
    private TimeSpan _changesAt;
    private bool _isAway;
    private int _made;
    private string _system = "";
    private SimNode? _publisher;
    private Branch? _branch;
    private Lsn _position;

    public void Look()
    {
        var now = cluster.World.Time.Now;
        if (now >= _changesAt)
        {
            (_isAway, _changesAt) = (!_isAway, now + _chance.Seconds(2, 40));
        }

        if (
            _isAway
            || cluster.LeaderNode is not { Server: { IsWritable: true, Directory: var directory } } leader
            || directory.Slots.GetValueOrDefault(ClusterPlan.LogicalSlot)
                is not { IsPhysical: false, IsLost: false } slot
        )
        {
            return;
        }

        if (_made != cluster.Servers.LogicalSlots || _system != directory.SystemIdentifier)
        {
            // One was made anew: the primary has told the operator, and other copies have gone on from there. Or the store has lost its data, and this is another cluster.
            cluster.World.Count("subscriber copied its tables");
            _position = slot.Confirmed;
        }
        else if (slot.Confirmed > _position && !directory.Branch!.Includes(_branch!, _position, directory.Flushed))
        {
            // The subscriber has read from a timeline that a failover abandoned. No slot can continue from there.
            cluster.World.Count("subscriber copied its tables");
            _position = slot.Confirmed;
        }
        else if (slot.Confirmed > _position)
        {
            cluster.Violations.Add(
                "slots",
                $"the logical slot of {leader} is at {slot.Confirmed}, and its subscriber has only what comes before {_position}"
            );
        }
        else if (leader != _publisher)
        {
            cluster.World.Count("subscriber went on with another primary");
        }

        (_made, _system, _publisher) = (cluster.Servers.LogicalSlots, directory.SystemIdentifier, leader);
        _branch = directory.Branch;
        _position = Lsn.Max(_position, directory.Flushed);
        slot.Confirmed = slot.Restart = Lsn.Max(slot.Confirmed, directory.Flushed);
    }
}
