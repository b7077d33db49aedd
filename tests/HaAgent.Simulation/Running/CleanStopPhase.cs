using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Faults;

namespace HaAgent.Simulation.Running;

/// <summary>
/// Stops and starts the agents of a healthy cluster in any order, and shuts some of their hosts down. Nothing crashes
/// and no link is cut, so invariant S9 applies.
/// </summary>
internal sealed class CleanStopPhase(FaultContext context)
{
    public const string HostShutdown = "host shut down cleanly";

    private const int Rounds = 4;

    /// <summary>The timeout for a shutdown, which may wait for scripts, checkpoints and standbys.</summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(150);

    /// <summary>The nodes whose host is to be powered off after the exit of their agent.</summary>
    private readonly HashSet<SimNode> _haltingHosts = [];

    private SimCluster Cluster => context.Cluster;

    /// <summary>Performs the steps while the caller enumerates the waits. In the end, all agents are started.</summary>
    public IEnumerable<PhaseWait> Run()
    {
        Cluster.AgentDied += (_, _) => context.World.Time.After(TimeSpan.FromSeconds(1), PowerOffHaltedHosts);
        for (var round = 0; round < Rounds; round++)
        {
            foreach (var wait in StopMembers().Concat(StartMembers(PickMembers())))
            {
                yield return wait;
            }
        }

        foreach (var wait in StartMembers(ShuffleMembers()))
        {
            yield return wait;
        }
    }

    private IEnumerable<PhaseWait> StopMembers()
    {
        foreach (var node in PickMembers().Where(node => !node.IsRestartDisabled))
        {
            // A simulated agent ignores a request that arrives before its loop has started.
            yield return new(() => node.Agent?.StatusCache.Latest is not null, StopTimeout, $"{node} starts");
            var haltsHost = context.Random.NextBool(0.5);
            context.World.Log.Write("operator", haltsHost ? $"shuts the host of {node} down" : $"stops {node}");
            if (haltsHost)
            {
                _haltingHosts.Add(node);
            }

            node.StopService();
            if (context.Random.NextBool(0.5))
            {
                yield return new(() => node.Agent is null, StopTimeout, $"the agent of {node} exits");
            }

            yield return Pause();
        }
    }

    private IEnumerable<PhaseWait> StartMembers(IEnumerable<SimNode> members)
    {
        foreach (var node in members.Where(node => node.IsRestartDisabled))
        {
            context.World.Log.Write("operator", $"starts {node}");
            _haltingHosts.Remove(node);
            if (node.IsDown)
            {
                Cluster.PowerOn(node);
            }

            node.StartService();
            yield return Pause();
        }
    }

    /// <summary>Returns all members, or some of them, in random order.</summary>
    private IEnumerable<SimNode> PickMembers()
    {
        var members = ShuffleMembers();
        return context.Random.NextBool(0.6) ? members : members.Take(1 + context.Random.NextInt(members.Count));
    }

    private List<SimNode> ShuffleMembers()
    {
        var members = Cluster.Nodes.ToList();
        context.Random.Shuffle(members);
        return members;
    }

    /// <summary>The next step hits the current one, an election or a promotion, or follows all timeouts.</summary>
    private PhaseWait Pause() =>
        PhaseWait.For(context.Random.Seconds(0, context.Random.Pick([0.2, 3, 3, 2 * Cluster.Config.Timing.Ttl])));

    private void PowerOffHaltedHosts()
    {
        foreach (var node in Cluster.Nodes.Where(_haltingHosts.Contains))
        {
            if (node is { Agent: null, IsDown: false } && !WouldCutOffAgents(node))
            {
                context.World.Log.Write(node.Name, "its host is powered off");
                context.World.Count(HostShutdown);
                Cluster.PowerOff(node);
            }
        }
    }

    /// <summary>A DCS that loses its majority with this host cuts the running agents off.</summary>
    private bool WouldCutOffAgents(SimNode node) =>
        Cluster.Nodes.Any(other => other.Agent is not null)
        && context.Etcd.Members.Count(member => member.IsUp && member.Host != node.Host) < context.Etcd.Majority;
}
