using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Etcd;

/// <summary>One etcd member: its process, its Raft state and its request handling.</summary>
internal sealed class SimEtcdMember
{
    private readonly SimEtcd _cluster;
    private bool _isWaking;

    public SimEtcdMember(SimEtcd cluster, int index, SimHost host)
    {
        _cluster = cluster;
        Index = index;
        Host = host;
        Process = host.Start("etcd");
        Id = cluster.World.CreateRandom($"etcd member {index}").Next();
        Server = new(this, cluster);
        Raft = new(this, cluster, cluster.World.CreateRandom($"raft {Name}"));
        Process.Died += Server.OnDied;
    }

    public int Index { get; }
    public SimHost Host { get; }
    public ulong Id { get; }
    public string Name => Host.Name;
    public SimProcess Process { get; private set; }
    public SimRaft Raft { get; }
    public SimEtcdServer Server { get; }

    /// <summary>
    /// True if the process is running and not frozen. After a thaw, this stays false until the member's first tick.
    /// </summary>
    public bool IsUp => !Process.IsDead && !Process.IsFrozen && !_isWaking;

    /// <summary>True if the member is partitioned from the other members but not from its clients.</summary>
    public bool IsIsolated { get; set; }

    public void Kill() => Process.Kill();

    /// <summary>Restarts a killed member with its data intact.</summary>
    public void Start()
    {
        if (!Process.IsDead)
        {
            return;
        }

        _isWaking = false;
        Process = Host.Start("etcd");
        Process.Died += Server.OnDied;
        Raft.Restart();
    }

    /// <summary>Called about ten times per second.</summary>
    internal void Tick()
    {
        if (Process.IsDead || _isWaking)
        {
            return;
        }

        if (Process.IsFrozen)
        {
            // Queue a timer tick that runs after the thaw. That tick races with the messages that arrive during the
            // freeze.
            _isWaking = true;
            Process.Deliver(Wake);
            return;
        }

        Raft.Tick();
        Server.Tick();
    }

    private void Wake()
    {
        _isWaking = false;
        Raft.TickedAt = _cluster.World.Time.Now;
        if (_cluster.HasStaleLeaderLeaseBug)
        {
            Server.Lessor.FindExpiredLeases();
        }
    }

    public override string ToString() => Name;
}
