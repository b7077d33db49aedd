using System.Collections.Immutable;
using HaAgent.Simulation.Checkers;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Faults;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Running;

/// <summary>One history: a cluster from its foundation, through its faults, to the day after. All of it from one seed.</summary>
internal sealed class History
{
    /// <summary>Founding, copying, settling.</summary>
    private static readonly TimeSpan Quiet = TimeSpan.FromSeconds(40);

    /// <summary>Faults begin until then.</summary>
    private static readonly TimeSpan LastFault = TimeSpan.FromSeconds(200);

    /// <summary>All that lasts is healed then.</summary>
    private static readonly TimeSpan Healing = TimeSpan.FromSeconds(215);

    /// <summary>After the healing, when etcd answers again, and as often from then on.</summary>
    private static readonly TimeSpan OperatorLooks = TimeSpan.FromSeconds(20);

    /// <summary>L1: from the healing on, everything is well within so long.</summary>
    private static readonly TimeSpan Recovery = TimeSpan.FromSeconds(150);

    /// <summary>Then it must stay well, for so long after the last effect that a fault may have, and to the end of the fifth minute at least.</summary>
    private static readonly TimeSpan Afterwards = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan Shortest = TimeSpan.FromMinutes(5);

    /// <summary>Ten of the raised ttl after the foundation, short times are in force: faults before that would show nothing new.</summary>
    private static readonly TimeSpan Lowering = TimeSpan.FromSeconds(225);

    /// <summary>More events within a tenth of a second than anything in order makes.</summary>
    private const int Flood = 20_000;

    private readonly List<(string What, Action End)> _lasting = [];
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
    /// Nothing has been wrong for a while, and the lease is long enough to outlast a restart of etcd.
    /// </summary>
    private bool IsCalm =>
        World.Time.Now > _watch.NeedlessStops.CalmFrom
        && _lasting.Count == 0
        && Cluster.IsHealthy
        && !_watch.Exceptions.IsLockUnreliable
        && !Cluster.Plan.HasShortTimes;

    private static TimeSpan Later(ClusterPlan plan) => plan.HasShortTimes ? Lowering : TimeSpan.Zero;

    /// <summary>Runs to the end, or to the first violation.</summary>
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
            Cluster.Violations.Add("L1", $"{Recovery.TotalSeconds:0} s after the last fault {missing}");
            return;
        }

        World.Journal.Write("run", "all is well again");
        var end = _watch.NeedlessStops.CalmFrom + Afterwards;
        if (!RunUntil(end > Shortest ? end : Shortest))
        {
            return;
        }

        // A switchover may be under way, with scripts that take long.
        if (!RunUntilWell(out var lost))
        {
            return;
        }

        if (lost is not null)
        {
            Cluster.Violations.Add("L1", $"all was well, and is not any more: {lost}");
        }

        _watch.End();
    }

    /// <param name="missing">What is not well after so long; null: all is.</param>
    /// <returns>False: the history is over.</returns>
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
            // Circles that leave a few microseconds between their rounds show as a flood.
            events = World.Time.Now - at < TimeSpan.FromMilliseconds(100) ? events + 1 : 0;
            at = events == 0 ? World.Time.Now : at;
            if (events > Flood)
            {
                Cluster.Violations.Add(
                    "rules",
                    $"{Flood} events within a tenth of a second: somebody goes round in a circle"
                );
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

        World.Journal.Write(
            "FAULT",
            $"{kind.Name}: {fault.What}{(fault.Lasts > TimeSpan.Zero ? $" for {fault.Lasts.TotalSeconds:0.0} s" : "")}"
        );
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

    private void End((string What, Action End) lasting)
    {
        if (_lasting.Remove(lasting))
        {
            World.Journal.Write("FAULT", $"over: {lasting.What}");
            _watch.NeedlessStops.LastFaultAt = World.Time.Now;
            lasting.End();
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

    /// <summary>Again and again: when etcd has lost its data, a member writes down what it knew last, and that may be minutes old.</summary>
    private void LookForPause()
    {
        Cluster.EndBelatedPause();
        World.Time.After(OperatorLooks, LookForPause);
    }
}
