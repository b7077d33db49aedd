using System.Collections.Immutable;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Faults;

/// <summary>A fault that the simulator never heals. A hang ends only when the process is killed.</summary>
/// <param name="Inject">Injects the fault at the given node.</param>
internal sealed record PermanentFault(string Name, Action<FaultContext, SimNode> Inject)
{
    public string CoverageCounter => $"fault permanent: {Name}";
}

/// <summary>The faults under which invariant L2 is checked.</summary>
internal static class PermanentFaults
{
    /// <summary>The faults that stop writes if they hit the leader.</summary>
    public static readonly ImmutableArray<PermanentFault> Disabling =
    [
        new("host lost", LoseHost),
        new("agent dead", (_, node) => node.KillAgent(stayDown: true)),
        new("agent frozen", (_, node) => node.Agent?.Process.Freeze()),
        new("agent and server dead", KillAgentAndServer),
        new("postmaster hangs", (_, node) => node.Server.Hang(HangKind.PostmasterOnly)),
        new("server hangs", (_, node) => node.Server.Hang(HangKind.AllProcesses)),
        new("server crashes", Crash),
        new("server cannot start", CrashAndPreventStart),
        new("disk full", (_, node) => node.Server.SetDiskFull(true)),
        new("tables cannot grow", (_, node) => node.Server.Faults.IsDiskNearlyFull = true),
        new("archive down", (context, node) => ArchiveOutage.Begin(context, node)),
        new("disk hangs", (_, node) => node.Server.Hang(HangKind.Disk)),
        new("smart shutdown", (_, node) => node.BeginSmartShutdown()),
        new("cut from etcd", (context, node) =>
            Cut(context, node, context.Cluster.EtcdHosts.Select(host => host.Name))
        ),
        new("isolated", (context, node) => Cut(context, node, GetHostNames(context))),
        new("empty leader key", EmptyLeaderKey),
    ];

    /// <summary>The faults that mainly obstruct a later failover.</summary>
    public static readonly ImmutableArray<PermanentFault> Latent =
    [
        new("WAL receiver hangs", (_, node) => node.Server.Instance?.Receiver.TryHang()),
        new("cut from a member", (context, node) => Cut(context, node, [context.PickOtherNode(node)!.Name])),
        new("REST port blocked", (_, node) => node.Host.IsRestPortBlocked = true),
        new("WAL transfer refused", RefuseWalTransfers),
        new("etcd minority lost", LoseEtcdMinority),
    ];

    public static readonly ImmutableArray<PermanentFault> All = [.. Disabling, .. Latent];

    private static IEnumerable<string> GetHostNames(FaultContext context) =>
        context.Cluster.Nodes.Select(node => node.Name).Union(context.Cluster.EtcdHosts.Select(host => host.Name));

    /// <summary>Powers a host off. It neither closes its connections nor refuses new ones.</summary>
    private static void LoseHost(FaultContext context, SimNode node)
    {
        foreach (var other in GetHostNames(context))
        {
            context.Network.CutBoth(node.Name, other);
        }

        context.Cluster.PowerOff(node);
    }

    private static void KillAgentAndServer(FaultContext context, SimNode node)
    {
        node.KillAgent(stayDown: true);
        node.Server.KillAllProcesses();
    }

    /// <summary>Crashes the server. A primary has just enough WAL to redo that its agent prefers a handover.</summary>
    private static void Crash(FaultContext context, SimNode node)
    {
        if (node.Server.Instance is { IsInRecovery: false } primary)
        {
            CrashUnderLoad.Crash(primary, TimeSpan.FromSeconds(2), isBackendCrash: false);
            return;
        }

        node.Server.KillPostmaster();
    }

    private static void CrashAndPreventStart(FaultContext context, SimNode node)
    {
        node.Server.Faults.CannotStart = true;
        node.Server.KillPostmaster();
    }

    /// <summary>Cuts the links between a node and other hosts, in half of the cases in one direction only.</summary>
    private static void Cut(FaultContext context, SimNode node, IEnumerable<string> hosts)
    {
        var (outgoing, incoming) = context.Random.Pick<(bool, bool)>([
            (true, true),
            (true, true),
            (true, false),
            (false, true),
        ]);
        foreach (var host in hosts)
        {
            if (outgoing)
            {
                context.Network.Cut(node.Name, host);
            }

            if (incoming)
            {
                context.Network.Cut(host, node.Name);
            }
        }
    }

    private static void EmptyLeaderKey(FaultContext context, SimNode _)
    {
        context.Etcd.Faults.Put(SimCluster.Prefix + "leader", "");
    }

    private static void RefuseWalTransfers(FaultContext context, SimNode _)
    {
        foreach (var node in context.Cluster.Nodes)
        {
            node.Host.RefusesWalTransfer = true;
        }
    }

    private static void LoseEtcdMinority(FaultContext context, SimNode _)
    {
        var running = context.Etcd.Members.Where(member => member.IsUp).ToArray();
        context.Random.Shuffle(running);
        foreach (var member in running.Skip(context.Etcd.Majority))
        {
            member.Kill();
        }
    }
}
