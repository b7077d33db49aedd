using System.Text.Json;
using HaAgent.Guard;
using HaAgent.Simulation.Cluster;

namespace HaAgent.Simulation.Checkers;

/// <summary>Times in which a law does not hold by its own words (docs/safety.md).</summary>
internal sealed class Exceptions(SimCluster cluster)
{
    private TimeSpan _until = TimeSpan.MinValue;
    private TimeSpan _lockUnreliableUntil = TimeSpan.MinValue;

    /// <summary>Who may not have heard yet that a pause is over, and when it could last not hear of it.</summary>
    private readonly Dictionary<SimNode, TimeSpan> _deafAt = [];

    /// <summary>The operator answers for what writes: a pause.</summary>
    public bool IsPaused { get; private set; }

    /// <summary>S1 and S4 are not promised at present.</summary>
    public bool ExcuseTwoWriters => IsPaused || cluster.World.Time.Now <= _until;

    /// <summary>
    /// The leader key and its lease may not show who writes, so the invariants about them are not promised.
    /// </summary>
    public bool IsLockUnreliable => ExcuseTwoWriters || cluster.World.Time.Now <= _lockUnreliableUntil;

    /// <summary>An agent may rely on an earlier state of the DCS for this long.</summary>
    private TimeSpan LongestLease => TimeSpan.FromSeconds(cluster.LongestTtl + 10);

    public void BeginPause() => IsPaused = true;

    public void EndPause()
    {
        IsPaused = false;
        Excuse(TimeSpan.FromSeconds(cluster.LongestTtl + cluster.Plan.RetryTimeout + 10)); // a lease that ran out in the pause is made anew
        foreach (var node in cluster.Nodes)
        {
            _deafAt[node] = cluster.World.Time.Now;
        }
    }

    /// <summary>To be called often: who is cut from the store when a pause ends hears of it later.</summary>
    public void Look()
    {
        foreach (var node in cluster.Nodes)
        {
            if (MayBelieveInAPause(node) && !CanHear(node))
            {
                _deafAt[node] = cluster.World.Time.Now;
            }
        }
    }

    /// <summary>A pause is over, and this node could not be told of it so far.</summary>
    public bool MayBelieveInAPause(SimNode node) =>
        _deafAt.TryGetValue(node, out var at) && cluster.World.Time.Now - at <= TimeToHear;

    /// <summary>The DCS went back or was edited. S1 and S4 must still hold.</summary>
    public void NoteUnreliableLock() => DistrustLock(LongestLease);

    /// <summary>Call before the edit. It excuses two writers only if no member record shows the first one.</summary>
    public void NoteLeaderKeyEdit()
    {
        NoteUnreliableLock();
        if (cluster.Nodes.Any(node => MayBecomeWritable(node) && !IsPublishedAsPrimary(node)))
        {
            cluster.World.Count("blind spot: the leader key was edited during a promotion");
            Excuse();
        }
    }

    /// <summary>The DCS cannot be repaired for <paramref name="span"/>, so the excuses in force last longer.</summary>
    public void Prolong(TimeSpan span)
    {
        if (ExcuseTwoWriters)
        {
            Excuse(span + LongestLease);
        }

        if (IsLockUnreliable)
        {
            DistrustLock(span + LongestLease);
        }
    }

    /// <summary>Excuses two writers until every lease has expired, after something that no agent can know.</summary>
    public void Excuse() => Excuse(LongestLease);

    private bool MayBecomeWritable(SimNode node) => node.Guard.State == WordState.Armed || cluster.Leader == node.Name;

    private bool IsPublishedAsPrimary(SimNode node)
    {
        using var record = JsonDocument.Parse(cluster.Etcd.Find(node.MemberKey)?.Value ?? "{}");
        return node.Server.IsWritable
            && record.RootElement.TryGetProperty("role", out var role)
            && role.ValueEquals("primary");
    }

    private void DistrustLock(TimeSpan span)
    {
        var until = cluster.World.Time.Now + span;
        _lockUnreliableUntil = until > _lockUnreliableUntil ? until : _lockUnreliableUntil;
    }

    private void Excuse(TimeSpan span)
    {
        var until = cluster.World.Time.Now + span;
        _until = until > _until ? until : _until;
    }

    /// <summary>A look at the store comes with each cycle at the latest, and a lease, or the fence, one request later.</summary>
    private TimeSpan TimeToHear => TimeSpan.FromSeconds(cluster.Plan.LoopWait + (2 * cluster.Plan.RetryTimeout));

    private bool CanHear(SimNode node) =>
        node is { IsDown: false, Host.IsFrozen: false, Agent.Process.IsFrozen: false }
        && cluster.Etcd.AnswersMajorityFrom(node.Name);
}
