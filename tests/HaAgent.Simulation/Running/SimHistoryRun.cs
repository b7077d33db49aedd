using System.Collections.Immutable;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Faults;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Running;

/// <summary>
/// Runs one history, which is a simulation determined by a seed. A cluster bootstraps, suffers random faults, and must
/// then recover and stay healthy.
/// </summary>
internal sealed class SimHistoryRun
{
    /// <summary>The time for the bootstrap and the first base backups, before any fault.</summary>
    private static readonly TimeSpan StartupPhase = TimeSpan.FromSeconds(40);

    /// <summary>The latest time at which a fault starts.</summary>
    private static readonly TimeSpan LastFaultTime = TimeSpan.FromSeconds(200);

    /// <summary>The time at which all remaining faults are healed.</summary>
    private static readonly TimeSpan HealTime = TimeSpan.FromSeconds(215);

    /// <summary>How often the operator checks for an unintended pause after the faults are healed.</summary>
    private static readonly TimeSpan PauseCheckInterval = TimeSpan.FromSeconds(20);

    /// <summary>Invariant L1 requires the cluster to recover within this time.</summary>
    private static readonly TimeSpan RecoveryTimeout = TimeSpan.FromSeconds(150);

    /// <summary>How long the cluster must stay healthy after the last possible effect of a fault.</summary>
    private static readonly TimeSpan StabilityPeriod = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan MinDuration = TimeSpan.FromMinutes(5);

    /// <summary>More events than this within 100 ms indicate a busy loop.</summary>
    private const int MaxEventsPer100Ms = 20_000;

    /// <summary>The share of the liveness phases that begin with maintenance.</summary>
    private const double MaintenanceProbability = 0.3;

    private readonly List<(string Name, Action Heal)> _activeFaults = [];
    private readonly SimRandom _random;
    private readonly InvariantMonitor _monitor;
    private readonly SnapshotScheduler _snapshots;
    private readonly RecoveryOperator _operator;
    private bool _isHealed;

    public SimHistoryRun(ulong seed)
        : this(seed, ClusterPlan.FromSeed(seed), FaultPlan.FromSeed(seed, StartupPhase, LastFaultTime)) { }

    public SimHistoryRun(ulong seed, ClusterPlan plan, FaultPlan faults)
    {
        World = new(seed);
        Faults = faults;
        Cluster = new(World, plan);
        _random = World.CreateRandom("fault targets");
        _monitor = new(Cluster);
        _snapshots = new(Cluster);
        _operator = new(Cluster, _monitor.Judge);
    }

    public SimWorld World { get; }
    public SimCluster Cluster { get; }
    public FaultPlan Faults { get; }

    public ImmutableArray<Violation> Violations => [.. Cluster.Violations.All];

    /// <summary>True if the cluster is healthy, and there has been no recent fault.</summary>
    private bool IsFreeOfFaults =>
        World.Time.Now > _monitor.Availability.StableFrom
        && _activeFaults.Count == 0
        && Cluster.IsHealthy
        && !_monitor.Truth.IsDcsRepairPending;

    /// <summary>True if the cluster is free of faults, and the lease outlasts a restart of etcd.</summary>
    private bool IsStable => IsFreeOfFaults && Cluster.Config.Timing.Ttl >= ClusterPlan.PatroniMinimumTtl;

    /// <summary>Runs the history to its end or to the first violation.</summary>
    public void Run()
    {
        Cluster.Start();
        _monitor.Start();
        if (Faults.Faults.Any(fault => RollbackFaults.All.Contains(fault.Kind)))
        {
            _snapshots.Start(at: StartupPhase / 2);
        }

        foreach (var (at, kind) in Faults.Faults)
        {
            World.Time.At(at, () => Inject(kind));
        }

        if (!RunUntil(HealTime))
        {
            return;
        }

        HealAll();
        _monitor.Count("healed");
        if (!RunUntilConverged())
        {
            return;
        }

        if (_monitor.Convergence.FindViolation() is { } problem)
        {
            Cluster.Violations.Add("L1", $"{RecoveryTimeout.TotalSeconds:0} s after the last fault, {problem}");
            return;
        }

        World.Log.Write("run", "the cluster has recovered");
        var end = _monitor.Availability.StableFrom + StabilityPeriod;
        if (!RunUntil(end > MinDuration ? end : MinDuration))
        {
            return;
        }

        // A switchover with slow scripts may still be in progress.
        if (!RunUntilConverged())
        {
            return;
        }

        if (_monitor.Convergence.FindViolation() is { } laterProblem)
        {
            Cluster.Violations.Add("L1", $"the cluster recovered but failed again: {laterProblem}");
        }
        else if (FaultPlan.HasPermanentFaults(World.Seed) && Cluster.IsHealthy && !Cluster.Config.IsPausedInDcs)
        {
            RunLivenessPhase();
        }
        else if (FaultPlan.HasOperation(World.Seed) && IsStable && !Cluster.Config.IsPausedInDcs)
        {
            RunOperationPhase();
        }
        else if (FaultPlan.HasCleanStops(World.Seed) && IsFreeOfFaults && !Cluster.Config.IsPausedInDcs)
        {
            RunCleanStopPhase();
        }

        _monitor.Finish();
    }

    /// <summary>Continues with an operation, after which the cluster must recover again.</summary>
    private void RunOperationPhase()
    {
        BeginScriptedPhase("the operation phase begins");
        var phase = new OperationPhase(CreateContext(World.CreateRandom("operation")), Inject);
        if (!phase.Run().All(RunUntil))
        {
            return;
        }

        HealAll();
        if (RunUntilConverged() && _monitor.Convergence.FindViolation() is { } problem)
        {
            Cluster.Violations.Add("L1", $"after the operation, {problem}");
        }
    }

    /// <summary>Continues with clean stops and starts, after which the cluster must recover again.</summary>
    private void RunCleanStopPhase()
    {
        BeginScriptedPhase("the phase of clean stops begins");
        _monitor.CleanStops.OnFaultsEnded();
        var phase = new CleanStopPhase(CreateContext(World.CreateRandom("clean stops")));
        if (phase.Run().All(RunUntil) && RunUntilConverged() && _monitor.Convergence.FindViolation() is { } problem)
        {
            Cluster.Violations.Add("L1", $"after the clean stops, {problem}");
        }
    }

    private void BeginScriptedPhase(string message)
    {
        World.Log.Write("run", message);
        _monitor.Availability.LastFaultAt = TimeSpan.MaxValue / 2;

        // The bound of L2 has no allowance for slow scripts or for delays that earlier faults have left behind.
        Cluster.Scripts.Duration = TimeSpan.FromSeconds(1);
        Cluster.Etcd.Faults.CancelPending();
        foreach (var node in Cluster.Nodes)
        {
            node.Server.Faults.CancelPending();
        }
    }

    /// <summary>Continues with maintenance and permanent faults, which therefore change no earlier event.</summary>
    private void RunLivenessPhase()
    {
        BeginScriptedPhase("the liveness phase begins");
        var context = CreateContext(World.CreateRandom("permanent faults"));
        var maintenance = context.Random.NextBool(MaintenanceProbability) ? new MaintenancePhase(context).Run() : [];
        foreach (var wait in maintenance.Concat(new PermanentFaultPhase(context, _monitor.WriteRecovery).Run()))
        {
            if (!RunUntil(wait))
            {
                return;
            }
        }
    }

    /// <returns>False if a violation ended the history.</returns>
    private bool RunUntil(PhaseWait wait)
    {
        var deadline = World.Time.Now + wait.Timeout;
        while (!wait.IsOver() && World.Time.Now < deadline)
        {
            if (!RunUntil(World.Time.Now + TimeSpan.FromMilliseconds(50)))
            {
                return false;
            }
        }

        if (wait.Requirement is null || wait.IsOver())
        {
            return true;
        }

        Cluster.Violations.Add("L2", $"still false after {wait.Timeout.TotalSeconds:0} s: {wait.Requirement}");
        return false;
    }

    /// <summary>Runs until the cluster has recovered or the recovery timeout has passed.</summary>
    /// <returns>False if a violation ended the history.</returns>
    private bool RunUntilConverged()
    {
        var deadline = World.Time.Now + RecoveryTimeout;
        _operator.BeginWaiting();
        while (_monitor.Convergence.FindProblem() is not null && World.Time.Now < deadline)
        {
            if (_operator.TryIntervene())
            {
                deadline = World.Time.Now + RecoveryTimeout;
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
        var at = World.Time.Now;
        var events = 0;
        while (World.Time.RunNext(until))
        {
            // Detect busy loops in which time advances, but only by a few microseconds per round.
            events = World.Time.Now - at < TimeSpan.FromMilliseconds(100) ? events + 1 : 0;
            at = events == 0 ? World.Time.Now : at;
            if (events > MaxEventsPer100Ms)
            {
                Cluster.Violations.Add("rules", $"busy loop: more than {MaxEventsPer100Ms} events within 100 ms");
            }

            if (Cluster.Violations.All.Count > 0)
            {
                return false;
            }
        }

        return true;
    }

    private FaultContext CreateContext(SimRandom random) =>
        new(Cluster, random, counter => World.Count($"fault {counter}"))
        {
            Snapshots = _snapshots,
            InjectFollowUp = InjectFollowUp,
        };

    private void Inject(FaultKind kind)
    {
        var context = CreateContext(_random);
        var mustBeHarmless = kind.RollsBackDcs && IsStable;
        if (!mustBeHarmless)
        {
            _monitor.Availability.LastFaultAt = World.Time.Now;
        }

        if (kind.Inject(context) is not { } fault)
        {
            return;
        }

        var duration = fault.Duration > TimeSpan.Zero ? $" for {fault.Duration.TotalSeconds:0.0} s" : "";
        World.Log.Write("FAULT", $"{kind.Name}: {fault.Target}{duration}");
        if (mustBeHarmless)
        {
            World.Count("DCS rollbacks under a healthy cluster");
            return;
        }

        if (fault.Heal is not { } heal)
        {
            _monitor.Availability.LastFaultAt = World.Time.Now + fault.Duration;
            return;
        }

        var activeFault = (kind.Name, heal);
        _activeFaults.Add(activeFault);
        World.Time.After(fault.Duration, () => EndFault(activeFault));
    }

    private void InjectFollowUp(FaultKind kind)
    {
        if (!_isHealed)
        {
            Inject(kind);
        }
    }

    private void EndFault((string Name, Action Heal) activeFault)
    {
        if (_activeFaults.Remove(activeFault))
        {
            World.Log.Write("FAULT", $"healed: {activeFault.Name}");
            _monitor.Availability.LastFaultAt = World.Time.Now;
            activeFault.Heal();
        }
    }

    private void HealAll()
    {
        _isHealed = true;
        foreach (var activeFault in _activeFaults.ToArray())
        {
            EndFault(activeFault);
        }

        World.Network.HealAll();
        Cluster.Scripts.CanFailRandomly = false;
        foreach (var node in Cluster.Nodes)
        {
            node.Host.Thaw();
            node.Server.Resume();
            node.Agent?.Process.Thaw();
            node.Guard.Process?.Thaw();
            node.StartAgent();
        }

        World.Time.After(PauseCheckInterval, CheckForPause);
        World.Log.Write("run", "all faults are healed");
        _monitor.Availability.LastFaultAt = World.Time.Now;
    }

    /// <summary>
    /// Ends any unintended pause. The check repeats indefinitely, because after a DCS wipe an agent may restore a
    /// configuration that is minutes old and still contains the pause.
    /// </summary>
    private void CheckForPause()
    {
        Cluster.Config.EndUnintendedPause();
        World.Time.After(PauseCheckInterval, CheckForPause);
    }
}
