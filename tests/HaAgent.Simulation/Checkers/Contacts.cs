using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>Tracks which members could have polled which other members for their role and WAL position.</summary>
internal sealed class Contacts(SimCluster cluster)
{
    /// <summary>A member that was unreachable within this time may have missed the poll.</summary>
    public static readonly TimeSpan Steady = TimeSpan.FromSeconds(15);

    private readonly Dictionary<(SimNode From, SimNode To), TimeSpan> _unreachableAt = [];

    /// <summary>Called before each round of client writes.</summary>
    public void Look()
    {
        foreach (var peer in cluster.Nodes)
        {
            var answers = Answers(peer);
            foreach (var node in cluster.Nodes)
            {
                if (node != peer && !(answers && CanPoll(node, peer)))
                {
                    _unreachableAt[(node, peer)] = cluster.World.Time.Now;
                }
            }
        }
    }

    /// <summary>
    /// Takes an extra sample, because a member may withhold its position only briefly between two regular samples.
    /// </summary>
    public void Turned(NodeStatus status)
    {
        if (status.WithholdsPosition)
        {
            Look();
        }
    }

    /// <summary>
    /// Returns the members that <paramref name="node"/> could have polled at any time within <see cref="Steady"/>.
    /// </summary>
    public SimNode[] ReachableFrom(SimNode node)
    {
        Look();
        var since = cluster.World.Time.Now - Steady;
        var peers = cluster.Nodes.Where(peer => peer != node);
        return [.. peers.Where(peer => _unreachableAt.GetValueOrDefault((node, peer)) <= since)];
    }

    private bool Answers(SimNode node) =>
        node is { Host: { IsFrozen: false, HasOldCertificate: false }, Server.Faults.DiskHangs: false }
        && ReportsPosition(node)
        && cluster.Etcd.Store.Find(node.MemberKey) is not null;

    private static bool ReportsPosition(SimNode node)
    {
        if (
            node.Agent is not { Process.IsFrozen: false, Board.Latest: { } status }
            || status.IsStale(new Instant(node.Host.Boottime))
        )
        {
            return false;
        }

        return node.Server.Run is { CanServeNewConnections: true } run
            && (!run.IsInRecovery || (run.Recovery.HasReplayedLocalWal && !status.WithholdsPosition));
    }

    private bool CanPoll(SimNode node, SimNode peer) =>
        node is { Host.IsFrozen: false, Agent: null or { Process.IsFrozen: false } }
        && cluster.World.Network.IsCalm(node.Name, peer.Name)
        && cluster.World.Network.IsCalm(peer.Name, node.Name);
}
