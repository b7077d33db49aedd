using System.Collections.Immutable;
using HaAgent.Simulation.Checkers;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Faults;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Running;

/// <summary>
/// One seeded history: a cluster bootstraps, suffers random faults, and must then recover and stay healthy.
/// </summary>
internal sealed class History
{
    /// <summary>The time for the bootstrap and the first base backups, before any fault.</summary>
    private static readonly TimeSpan Quiet = TimeSpan.FromSeconds(40);

    /// <summary>The latest time at which a fault starts.</summary>
    private static readonly TimeSpan LastFault = TimeSpan.FromSeconds(200);

    /// <summary>The time at which all remaining faults are healed.</summary>
    private static readonly TimeSpan Healing = TimeSpan.FromSeconds(215);

    /// <summary>How often the operator checks for an unintended pause after the faults are healed.</summary>
    private static readonly TimeSpan OperatorLooks = TimeSpan.FromSeconds(20);

    /// <summary>Invariant L1 requires the cluster to recover within this time.</summary>
    private static readonly TimeSpan Recovery = TimeSpan.FromSeconds(150);

    /// <summary>How long the cluster must stay healthy after the last possible effect of a fault.</summary>
    private static readonly TimeSpan Afterwards = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan Shortest = TimeSpan.FromMinutes(5);

    /// <summary>
    /// A short <c>ttl</c> takes effect after ten periods of the minimum <c>ttl</c>. The faults are delayed until then,
    /// because earlier ones would not test it.
    /// </summary>
    private static readonly TimeSpan Lowering = TimeSpan.FromSeconds(225);

    /// <summary>More events than this within 100 ms indicate a busy loop.</summary>
    private const int Flood = 20_000;

    private readonly List<(string Name, Action Heal)> _lasting = [];
    private readonly Chance _chance;
    private readonly Watch _watch;
    private readonly Backups _backups;
    private readonly RecoveryOperator _operator;
    private bool _isHealed;

    public History(ulong seed)
        : this(seed, ClusterPlan.Of(seed)) { }

    private History(ulong seed, ClusterPlan plan)
        : this(seed, plan, FaultPlan.Of(seed, Quiet + Later(plan), LastFault + Later(plan))) { }

    public History(ulong seed, ClusterPlan plan, FaultPlan faults)
    {
        World = new(seed);
        Faults = faults;
        Cluster = new(World, plan);
        _chance = World.Stream("fault targets");
        _watch = new(Cluster);
        _backups = new(Cluster);
        _operator = new(Cluster);
    }

    public SimWorld World { get; }
    public SimCluster Cluster { get; }
    public FaultPlan Faults { get; }

    public ImmutableArray<Violation> Violations => [.. Cluster.Violations.Found];

    /// <summary>
    /// True if there has been no recent fault and the lease is long enough to outlast a restart of etcd.
    /// </summary>
    private bool IsCalm =>
        World.Time.Now > _watch.NeedlessStops.CalmFrom
        && _lasting.Count == 0
        && Cluster.IsHealthy
        && !_watch.Exceptions.IsLockUnreliable
        && !Cluster.Plan.HasShortTimes;

    private static TimeSpan Later(ClusterPlan plan) => plan.HasShortTimes ? Lowering : TimeSpan.Zero;

    /// <summary>Runs the history to its end or to the first violation.</summary>
    public void Run()
    {
        Cluster.Start();
        _watch.Start();
        if (Faults.Faults.Any(fault => RollbackFaults.All.Contains(fault.Kind)))
        {
            _backups.Start(at: (Quiet / 2) + Later(Cluster.Plan));
        }

        foreach (var (at, kind) in Faults.Faults)
        {
            World.Time.At(at, () => Begin(kind));
        }

        if (!RunUntil(Healing + Later(Cluster.Plan)))
        {
            return;
        }

        Heal();
        _watch.Count("healed");
        if (!RunUntilWell(out var missing))
        {
            return;
        }

        if (missing is not null)
        {
            Cluster.Violations.Add("L1", $"{Recovery.TotalSeconds:0} s after the last fault, {missing}");
            return;
        }

        World.Journal.Write("run", "the cluster has recovered");
        var end = _watch.NeedlessStops.CalmFrom + Afterwards;
        if (!RunUntil(end > Shortest ? end : Shortest))
        {
            return;
        }

        // A switchover with slow scripts may still be in progress.
        if (!RunUntilWell(out var lost))
        {
            return;
        }

        if (lost is not null)
        {
            Cluster.Violations.Add("L1", $"the cluster recovered but failed again: {lost}");
        }

        _watch.End();
    }

    /// <param name="missing">Why the cluster did not recover in time, or null if it recovered.</param>
    /// <returns>False if a violation ended the history.</returns>
    private bool RunUntilWell(out string? missing)
    {
        var deadline = World.Time.Now + Recovery;
        while ((missing = _watch.Convergence.WhatIsMissing()) is not null && World.Time.Now < deadline)
        {
            if (_operator.Act())
            {
                deadline = World.Time.Now + Recovery;
            }

            if (!RunUntil(World.Time.Now + TimeSpan.FromSeconds(1)))
            {
                return false;
            }
        }

        return true;
    }

    private bool RunUntil(TimeSpan until)
    {
        var (at, events) = (World.Time.Now, 0);
        while (World.Time.RunNext(until))
        {
            // Detect busy loops in which a few microseconds pass per round.
            events = World.Time.Now - at < TimeSpan.FromMilliseconds(100) ? events + 1 : 0;
            at = events == 0 ? World.Time.Now : at;
            if (events > Flood)
            {
                Cluster.Violations.Add("rules", $"busy loop: more than {Flood} events within 100 ms");
            }

            if (Cluster.Violations.Found.Count > 0)
            {
                return false;
            }
        }

        return true;
    }

    private void Begin(FaultKind kind)
    {
        var scene = new FaultScene(Cluster, _chance, _watch.Exceptions, what => World.Count($"fault {what}"))
        {
            Backups = _backups,
            FollowUp = FollowUp,
        };
        var mustBeHarmless = kind.RollsBackDcs && IsCalm;
        if (!mustBeHarmless)
        {
            _watch.NeedlessStops.LastFaultAt = World.Time.Now;
        }

        if (kind.Begin(scene) is not { } fault)
        {
            return;
        }

        var duration = fault.Lasts > TimeSpan.Zero ? $" for {fault.Lasts.TotalSeconds:0.0} s" : "";
        World.Journal.Write("FAULT", $"{kind.Name}: {fault.What}{duration}");
        if (mustBeHarmless)
        {
            World.Count("DCS rollbacks under a healthy cluster");
            return;
        }

        if (fault.End is not { } end)
        {
            _watch.NeedlessStops.LastFaultAt = World.Time.Now + fault.Lasts;
            return;
        }

        var lasting = (kind.Name, end);
        _lasting.Add(lasting);
        World.Time.After(fault.Lasts, () => End(lasting));
    }

    private void FollowUp(FaultKind kind)
    {
        if (!_isHealed)
        {
            Begin(kind);
        }
    }

    private void End((string Name, Action Heal) lasting)
    {
        if (_lasting.Remove(lasting))
        {
            World.Journal.Write("FAULT", $"healed: {lasting.Name}");
            _watch.NeedlessStops.LastFaultAt = World.Time.Now;
            lasting.Heal();
        }
    }

    private void Heal()
    {
        _isHealed = true;
        foreach (var lasting in _lasting.ToArray())
        {
            End(lasting);
        }

        World.Network.HealAll();
        Cluster.Scripts.MayRefuse = false;
        foreach (var node in Cluster.Nodes)
        {
            node.Host.Thaw();
            node.Server.Resume();
            node.Agent?.Process.Thaw();
            node.Guard.Process?.Thaw();
            node.StartAgent();
        }

        World.Time.After(OperatorLooks, LookForPause);
        World.Journal.Write("run", "all faults are healed");
        _watch.NeedlessStops.LastFaultAt = World.Time.Now;
    }

    /// <summary>
    /// Repeats indefinitely, because after a DCS wipe an agent may restore a configuration that is minutes old and
    /// still contains the pause.
    /// </summary>
    private void LookForPause()
    {
        Cluster.EndBelatedPause();
        World.Time.After(OperatorLooks, LookForPause);
    }
}
