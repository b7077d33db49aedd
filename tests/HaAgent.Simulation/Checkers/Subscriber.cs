using HaAgent.Core.Model;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Kernel;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Simulates a subscriber that reads from the leader's logical replication slot and disconnects at random. It checks
/// that the slot is never ahead of the subscriber, which would skip changes.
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
            // The slot was created again, or this is a different cluster after a DCS wipe. In both cases the subscriber
            // must copy its tables again.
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
                $"the logical slot of {leader} is at {slot.Confirmed}, but its subscriber is only at {_position}"
            );
        }
        else if (leader != _publisher)
        {
            cluster.World.Count("subscriber continued on another primary");
        }

        (_made, _system, _publisher) = (cluster.Servers.LogicalSlots, directory.SystemIdentifier, leader);
        _branch = directory.Branch;
        _position = Lsn.Max(_position, directory.Flushed);
        slot.Confirmed = slot.Restart = Lsn.Max(slot.Confirmed, directory.Flushed);
    }
}
