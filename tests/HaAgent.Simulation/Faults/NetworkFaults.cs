using System.Collections.Immutable;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Faults;

/// <summary>Network faults: one-way and two-way partitions, packet loss and delay.</summary>
internal static class NetworkFaults
{
    public static readonly ImmutableArray<FaultKind> All =
    [
        new("cut from etcd", 6, s => CutFromEtcd(s, "cut from etcd", to: true, from: true)),
        new("cut to etcd one way", 5, s => CutFromEtcd(s, "cut to etcd one way", to: true, from: false)),
        new("cut from etcd one way", 5, s => CutFromEtcd(s, "cut from etcd one way", to: false, from: true)),
        new("cut between two servers", 5, CutPair),
        new("server isolated", 5, Isolate),
        new("clients cut off", 5, CutClients),
        new("etcd member cut off", 5, CutEtcdMember),
        new("slow and lossy links", 5, Trouble),
        // This fault applies only in failsafe mode, and only if a promise is given in time.
        new("agent killed after a failsafe promise", 14, KillWithPromise) { Wanted = 40 },
    ];

    private static FaultInAction CutFromEtcd(FaultScene s, string kind, bool to, bool from)
    {
        var node = s.SomeNode();
        return Cut(s, node, kind, LinksToEtcd(s, node, to, from));
    }

    /// <summary>
    /// Partitions the leader from etcd, and kills a member's agent just after it gives a failsafe promise. The
    /// restarted agent must still honor the promise.
    /// </summary>
    private static FaultInAction? KillWithPromise(FaultScene s)
    {
        if (!s.Cluster.IsFailsafe || s.Cluster.LeaderNode is not { } leader || s.OtherThan(leader) is not { } member)
        {
            return null;
        }

        var after = s.Chance.Milliseconds(0, 60);
        s.Cluster.Happened += Strike;
        return Apply(
            s,
            $"{leader} is cut from etcd, {member} is killed",
            LinksToEtcd(s, leader, to: true, from: true),
            s.BeyondLease()
        );

        void Strike(SimAgent agent, NodeEvent happened, NodeState known)
        {
            if (happened is PromiseGiven && agent.Process.Host == member.Host)
            {
                s.Cluster.Happened -= Strike;
                s.World.Time.After(after, () => member.KillAgent(stay: false));
                s.Matters("agent killed after a failsafe promise");
            }
        }
    }

    private static List<(string From, string To)> LinksToEtcd(FaultScene s, SimNode node, bool to, bool from)
    {
        var pairs = new List<(string, string)>();
        foreach (var etcd in s.Cluster.EtcdHosts)
        {
            if (etcd == node.Host)
            {
                continue; // A colocated member stays reachable, but the partition leaves it without a quorum.
            }

            if (to)
            {
                pairs.Add((node.Name, etcd.Name));
            }

            if (from)
            {
                pairs.Add((etcd.Name, node.Name));
            }
        }

        return pairs;
    }

    private static FaultInAction? CutPair(FaultScene s)
    {
        var node = s.SomeNode();
        if (s.OtherThan(node) is not { } other)
        {
            return null;
        }

        var pairs = s.Chance.Below(3) switch
        {
            0 => new List<(string, string)> { (node.Name, other.Name) },
            1 => [(other.Name, node.Name)],
            _ => [(node.Name, other.Name), (other.Name, node.Name)],
        };
        return Cut(s, node, "cut between two servers", pairs);
    }

    private static FaultInAction Isolate(FaultScene s)
    {
        var node = s.SomeNode();
        var others = s
            .Cluster.Nodes.Select(other => other.Name)
            .Concat(s.Cluster.EtcdHosts.Select(host => host.Name))
            .Where(name => name != node.Name)
            .Distinct();
        return Cut(
            s,
            node,
            "server isolated",
            [.. others.SelectMany(other => new[] { (node.Name, other), (other, node.Name) })]
        );
    }

    private static FaultInAction CutClients(FaultScene s)
    {
        var node = s.SomeNode();
        return Cut(s, node, "clients cut off", [(Clients.Host, node.Name), (node.Name, Clients.Host)]);
    }

    private static FaultInAction? CutEtcdMember(FaultScene s)
    {
        if (s.Cluster.EtcdHosts.Length < 2)
        {
            return null;
        }

        var target =
            s.Etcd.RaftLeader is { } leader && s.Chance.Happens(0.6)
                ? leader.Host
                : s.Chance.OneOf(s.Cluster.EtcdHosts);
        var pairs = s
            .Cluster.EtcdHosts.Where(host => host != target)
            .SelectMany(host => new[] { (host.Name, target.Name), (target.Name, host.Name) })
            .ToList();
        s.Matters("etcd member cut off");
        return Apply(s, $"{target}", pairs, s.Chance.Seconds(1, 30));
    }

    private static FaultInAction Trouble(FaultScene s)
    {
        var names = s
            .Cluster.Nodes.Select(node => node.Name)
            .Concat(s.Cluster.EtcdHosts.Select(host => host.Name))
            .Distinct()
            .ToArray();
        var node = s.SomeNode();
        var trouble = new LinkTrouble(s.Chance.Milliseconds(1, 1500), s.Chance.Fraction() * 0.3);
        foreach (var other in names.Where(name => name != node.Name))
        {
            s.Network.Trouble(node.Name, other, trouble);
            s.Network.Trouble(other, node.Name, trouble);
        }

        if (s.IsLeader(node))
        {
            s.Matters("slow and lossy links");
        }

        return new(
            $"{node}: up to {trouble.Delay.TotalMilliseconds:0} ms, {trouble.Loss:0.00} lost",
            s.Chance.Seconds(5, 40),
            () =>
            {
                foreach (var other in names)
                {
                    s.Network.Calm(node.Name, other);
                    s.Network.Calm(other, node.Name);
                }
            }
        );
    }

    private static FaultInAction Cut(FaultScene s, SimNode node, string kind, List<(string From, string To)> pairs)
    {
        var lasts = s.BeyondLease();
        if (s.IsLeader(node))
        {
            s.Matters(kind);
        }

        return Apply(s, $"{node}", pairs, lasts);
    }

    private static FaultInAction Apply(FaultScene s, string what, List<(string From, string To)> pairs, TimeSpan lasts)
    {
        foreach (var (from, to) in pairs)
        {
            s.Network.Cut(from, to);
        }

        return new(what, lasts, () =>
        {
            foreach (var (from, to) in pairs)
            {
                s.Network.Heal(from, to);
            }
        });
    }
}
