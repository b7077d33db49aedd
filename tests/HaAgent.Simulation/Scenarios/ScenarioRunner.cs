using System.Globalization;
using System.Text.RegularExpressions;
using HaAgent.Model.Settings;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Checkers;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Kernel;
using HaAgent.Simulation.Postgres;
using HaAgent.Simulation.Running;

namespace HaAgent.Simulation.Scenarios;

/// <summary>
/// Runs a scenario against a simulated cluster. docs/develop/simulation.md describes the scenario language.
/// </summary>
internal sealed partial class ScenarioRunner
{
    /// <summary>The time allowed for the bootstrap and the first base backups.</summary>
    private static readonly TimeSpan StartupTimeout = TimeSpan.FromSeconds(120);

    private readonly Scenario _scenario;
    private readonly Dictionary<string, SimNode> _nodesByAlias = new(StringComparer.Ordinal);
    private readonly HashSet<(string Node, DecisionKind Kind)> _decisions = [];
    private readonly List<(string Node, string Callback)> _callbacks = [];
    private readonly Dictionary<SimPostgresServer, CommitAck> _lastAck = [];
    private ClusterPlan _plan = new();
    private SimWorld? _world;
    private SimCluster? _cluster;
    private InvariantMonitor? _monitor;

    public ScenarioRunner(Scenario scenario, ulong seed)
    {
        _scenario = scenario;
        Seed = seed;
    }

    public ulong Seed { get; }

    /// <summary>Receives the lines of the log. It must be set before <see cref="Run"/> is called.</summary>
    public Action<string>? Listener { get; set; }

    private SimWorld World => _world ?? throw new ScenarioException("a scenario must start with: given N servers");

    private SimCluster Cluster =>
        _cluster ?? throw new ScenarioException("a scenario must start with: given N servers");

    private InvariantMonitor Monitor =>
        _monitor ?? throw new ScenarioException("a scenario must start with: given N servers");

    /// <summary>The decisions that any node has made since the <c>given</c> step completed.</summary>
    public IEnumerable<DecisionKind> Decisions => _decisions.Select(decided => decided.Kind).Distinct();

    /// <summary>Runs all steps of the scenario.</summary>
    /// <exception cref="ScenarioException">A step failed, or an invariant was violated.</exception>
    public void Run()
    {
        foreach (var (line, text) in _scenario.Steps)
        {
            _world?.Log.Write("STEP", text);
            try
            {
                RunStep(text);
            }
            catch (ScenarioException e)
            {
                throw new ScenarioException($"line {line}: {text}\n    {e.Message}");
            }
        }
    }

    private void RunStep(string text)
    {
        if (text.StartsWith("given ", StringComparison.Ordinal))
        {
            RunGiven(text[6..]);
        }
        else if (text.StartsWith("excuse ", StringComparison.Ordinal))
        {
            var excuse = Excuses.All.FirstOrDefault(excuse => excuse.Name == text[7..]);
            Monitor.Judge.Allowed.Add(excuse ?? throw new ScenarioException("unknown excuse"));
        }
        else if (text.StartsWith("let ", StringComparison.Ordinal))
        {
            RunLet(text[4..]);
        }
        else if (text.StartsWith("when ", StringComparison.Ordinal))
        {
            RunWhen(text[5..]);
            RunFor(TimeSpan.Zero);
        }
        else
        {
            RunThen(text[5..]);
        }
    }

    private void RunGiven(string text)
    {
        var options = text.Split(", ");
        var startsBootstrapped = true;
        _plan = new ClusterPlan { ServerCount = int.Parse(options[0].Split(' ')[0], CultureInfo.InvariantCulture) };
        foreach (var option in options.Skip(1))
        {
            startsBootstrapped &= option != "empty";
            _plan = ApplyOption(_plan, option);
        }

        _world = new(Seed);
        World.Log.Listener = Listener;
        World.Log.Write("STEP", $"given {text}");
        _cluster = new(World, _plan);
        _monitor = new(Cluster);
        Cluster.IterationCompleted += (node, status) => _decisions.Add((node.Name, DecisionKind.From(status.Decision)));
        Cluster.CallbackRun += (node, callback) =>
        {
            if (callback.Kind != CallbackKind.OnReload) // The timing of on_reload is not predictable.
            {
                _callbacks.Add((node.Name, callback.ToString()));
            }
        };
        Cluster.Postgres.CommitAcknowledged += ack => _lastAck[ack.Server] = ack;
        // The option "early takeover on" names its excuse. A scenario must name every other one in a step.
        Monitor.Judge.Allowed.RemoveWhere(excuse => excuse.Name != Excuses.EarlyTakeover);

        // Any step may be a fault, so L3 is judged only by the state of the primary.
        Monitor.Availability.LastFaultAt = TimeSpan.MaxValue / 2;
        Monitor.Start();
        Cluster.Start();
        if (startsBootstrapped)
        {
            WaitUntil("the cluster is healthy", StartupTimeout, () => Monitor.Convergence.FindProblem());
            RunFor(TimeSpan.FromSeconds(_plan.LoopWait));
            WaitUntil("/sync lists the standbys", StartupTimeout, FindMissingSynchronousStandbys);
            _decisions.Clear(); // The decisions made during startup are not part of the scenario.
        }
    }

    /// <summary>Returns how many standbys are missing from <c>/sync</c>, or null if none is.</summary>
    /// <remarks>A busy checkpointer can keep streaming standbys out of <c>/sync</c> for half a minute.</remarks>
    private string? FindMissingSynchronousStandbys()
    {
        var expected = _plan.SyncMode switch
        {
            "on" => Math.Min(_plan.SyncNodeCount, _plan.ServerCount - 1),
            "quorum" => _plan.ServerCount - 1,
            _ => 0,
        };
        var stored = Cluster.Etcd.Find(SimCluster.Prefix + "sync");
        var listed = stored is null ? 0 : SyncKeyValue.Parse(stored.Value).Standbys.Length;
        return listed >= expected ? null : $"/sync lists {listed} of {expected} standbys";
    }

    private static ClusterPlan ApplyOption(ClusterPlan plan, string option) =>
        option.Split(' ') switch
        {
            ["ttl", var value] => plan with { Ttl = ParseInt(value) },
            ["loop_wait", var value] => plan with { LoopWait = ParseInt(value) },
            ["retry_timeout", var value] => plan with { RetryTimeout = ParseInt(value) },
            ["primary_start_timeout", var value] => plan with { PrimaryStartTimeout = ParseInt(value) },
            ["maximum_lag", var value] => plan with { MaximumLag = ParseInt(value) },
            ["scripts", "take", var value, "s"] => plan with
            {
                HasScripts = true,
                ScriptDuration = ParseSeconds(value),
            },
            ["no", "pg_rewind"] => plan with { UsePgRewind = false },
            ["no", "data", "removal"] => plan with { MayRemoveData = false },
            ["fast", "profile"] => plan.WithFastProfile(),
            ["Consul"] => plan with { Backend = SimBackend.Consul },
            ["Kubernetes"] => plan with { Backend = SimBackend.Kubernetes },
            ["ZooKeeper"] => plan with { Backend = SimBackend.ZooKeeper },
            ["failsafe", "mode"] => plan with { Failsafe = true },
            ["synchronous"] => plan with { SyncMode = "on" },
            ["two", "synchronous", "standbys"] => plan with { SyncMode = "on", SyncNodeCount = 2 },
            ["strict", "synchronous"] => plan with { SyncMode = "on", IsStrict = true },
            ["early", "takeover", var mode] => plan with { EarlyTakeover = mode },
            ["logical", "slot"] => plan with { HasLogicalSlot = true },
            ["quorum"] => plan with { SyncMode = "quorum" },
            ["watchdogs"] => plan with { WatchdogMargin = 5 },
            ["etcd", "authentication"] => plan with { HasEtcdAuthentication = true },
            ["check_timeline"] => plan with { CheckTimeline = true },
            ["colocated", "etcd"] => plan with { HasDedicatedEtcdHosts = false },
            ["empty"] => plan, // The caller handles this option by not waiting for the bootstrap.
            ["etcd", "before", "3.5.13"] => plan with { HasOldEtcd = true },
            ["one", "etcd"] => plan with { EtcdMemberCount = 1 },
            _ => throw new ScenarioException($"unknown option: {option}"),
        };

    /// <summary>
    /// Assigns aliases to nodes: <c>A be the leader, B and C the replicas</c>, <c>B be the synchronous standby</c>, or
    /// in an empty cluster <c>A be the bootstrapping node</c>.
    /// </summary>
    private void RunLet(string text)
    {
        if (text.EndsWith(" be the bootstrapping node", StringComparison.Ordinal))
        {
            WaitForBootstrap(text.Split(' ')[0]);
            return;
        }

        if (text.EndsWith(" be the synchronous standby", StringComparison.Ordinal))
        {
            var sync = Cluster.Etcd.Find(SimCluster.Prefix + "sync") ?? throw new ScenarioException("/sync is missing");
            _nodesByAlias[text.Split(' ')[0]] = Cluster.Find(SyncKeyValue.Parse(sync.Value).Standbys[0])!;
            return;
        }

        var match = LetPattern().Match(text);
        if (!match.Success)
        {
            throw new ScenarioException("expected: let A be the leader, B and C the replicas");
        }

        _nodesByAlias[match.Groups[1].Value] = Cluster.LeaderNode ?? throw new ScenarioException("there is no leader");
        var replicas = Cluster.Nodes.Where(node => node != Cluster.LeaderNode).ToArray();
        foreach (
            var (name, node) in match
                .Groups[2]
                .Value.Split([", ", " and "], StringSplitOptions.RemoveEmptyEntries)
                .Zip(replicas)
        )
        {
            _nodesByAlias[name] = node;
        }
    }

    private SimNode GetNode(string name) =>
        _nodesByAlias.GetValueOrDefault(name) ?? throw new ScenarioException($"no node is named {name}");

    private void RunFor(TimeSpan duration)
    {
        var until = World.Time.Now + duration;
        while (World.Time.RunNext(until))
        {
            ThrowIfViolated();
        }

        ThrowIfViolated();
    }

    private void ThrowIfViolated()
    {
        if (Cluster.Violations.All.Count > 0)
        {
            throw new ScenarioException($"VIOLATION {Cluster.Violations.All[0]}");
        }
    }

    /// <summary>Runs the simulation until a condition holds, and fails the scenario after the timeout.</summary>
    /// <param name="findProblem">Returns why the condition does not hold, or null if it holds.</param>
    private void WaitUntil(string condition, TimeSpan timeout, Func<string?> findProblem)
    {
        var until = World.Time.Now + timeout;
        var problem = findProblem();
        while (problem is not null)
        {
            if (World.Time.Now >= until)
            {
                throw new ScenarioException($"still false after {timeout.TotalSeconds:0} s: {condition}. {problem}");
            }

            RunFor(TimeSpan.FromMilliseconds(50));
            problem = findProblem();
        }
    }

    private static int ParseInt(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static TimeSpan ParseSeconds(string text) =>
        TimeSpan.FromSeconds(double.Parse(text, CultureInfo.InvariantCulture));

    [GeneratedRegex(@"^(\w+) be the leader(?:, (.+) the replicas?)?$")]
    private static partial Regex LetPattern();
}
