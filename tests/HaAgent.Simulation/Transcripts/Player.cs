using System.Globalization;
using System.Text.RegularExpressions;
using HaAgent.Core.Settings;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Kernel;
using HaAgent.Simulation.Postgres;
using HaAgent.Simulation.Running;

namespace HaAgent.Simulation.Transcripts;

/// <summary>Runs a scenario against a simulated cluster. docs/simulation.md describes the scenario language.</summary>
internal sealed partial class Player
{
    /// <summary>The time allowed for the bootstrap and the first base backups.</summary>
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(120);

    private readonly Transcript _transcript;
    private readonly Dictionary<string, SimNode> _names = new(StringComparer.Ordinal);
    private readonly HashSet<(string Node, Deed Kind)> _decided = [];
    private readonly List<(string Node, string Callback)> _told = [];
    private readonly Dictionary<SimServer, Ack> _lastAck = [];
    private ClusterPlan _plan = new();
    private SimWorld? _world;
    private SimCluster? _cluster;
    private Watch? _watch;

    public Player(Transcript transcript, ulong seed)
    {
        _transcript = transcript;
        Seed = seed;
    }

    public ulong Seed { get; }

    /// <summary>Receives the lines of the log. It must be set before <see cref="Play"/> is called.</summary>
    public Action<string>? Listener { get; set; }

    private SimWorld World => _world ?? throw new TranscriptException("a scenario must start with: given N servers");

    private SimCluster Cluster =>
        _cluster ?? throw new TranscriptException("a scenario must start with: given N servers");

    private Watch Watch => _watch ?? throw new TranscriptException("a scenario must start with: given N servers");

    /// <summary>The decisions that any node has made since the <c>given</c> step completed.</summary>
    public IEnumerable<Deed> Decided => _decided.Select(decided => decided.Kind).Distinct();

    /// <exception cref="TranscriptException">A step failed, or an invariant was violated.</exception>
    public void Play()
    {
        foreach (var (line, text) in _transcript.Steps)
        {
            _world?.Journal.Write("STEP", text);
            try
            {
                Do(text);
            }
            catch (TranscriptException e)
            {
                throw new TranscriptException($"line {line}: {text}\n    {e.Message}");
            }
        }
    }

    private void Do(string text)
    {
        if (text.StartsWith("given ", StringComparison.Ordinal))
        {
            Given(text[6..]);
        }
        else if (text.StartsWith("let ", StringComparison.Ordinal))
        {
            Let(text[4..]);
        }
        else if (text.StartsWith("when ", StringComparison.Ordinal))
        {
            When(text[5..]);
            RunFor(TimeSpan.Zero);
        }
        else
        {
            Then(text[5..]);
        }
    }

    private void Given(string text)
    {
        var words = text.Split(", ");
        var isFounded = true;
        _plan = new ClusterPlan { Servers = int.Parse(words[0].Split(' ')[0], CultureInfo.InvariantCulture) };
        foreach (var word in words.Skip(1))
        {
            isFounded &= word != "empty";
            _plan = ApplyOption(_plan, word);
        }

        _world = new(Seed);
        World.Journal.Listener = Listener;
        World.Journal.Write("STEP", $"given {text}");
        _cluster = new(World, _plan);
        _watch = new(Cluster);
        Cluster.Turned += (node, status) => _decided.Add((node.Name, Deed.Of(status.Decision)));
        Cluster.Told += (node, news) =>
        {
            if (news.Kind != CallbackKind.OnReload) // The timing of on_reload is not predictable.
            {
                _told.Add((node.Name, news.ToString()));
            }
        };
        Cluster.Servers.Acked += ack => _lastAck[ack.Server] = ack;
        // A scenario states explicitly when a primary must not be stopped.
        Watch.NeedlessStops.LastFaultAt = TimeSpan.MaxValue / 2;
        Watch.Start();
        Cluster.Start();
        if (isFounded)
        {
            Await("the cluster is healthy", Settling, () => Watch.Convergence.WhatIsMissing());
            RunFor(TimeSpan.FromSeconds(_plan.LoopWait));
            _decided.Clear(); // The decisions made during startup are not part of the scenario.
        }
    }

    private static ClusterPlan ApplyOption(ClusterPlan plan, string word) =>
        word.Split(' ') switch
        {
            ["ttl", var value] => plan with { Ttl = Number(value) },
            ["loop_wait", var value] => plan with { LoopWait = Number(value) },
            ["retry_timeout", var value] => plan with { RetryTimeout = Number(value) },
            ["primary_start_timeout", var value] => plan with { PrimaryStartTimeout = Number(value) },
            ["maximum_lag", var value] => plan with { MaximumLag = Number(value) },
            ["scripts", "take", var value, "s"] => plan with { HasScripts = true, ScriptsTake = Seconds(value) },
            ["no", "pg_rewind"] => plan with { UsePgRewind = false },
            ["no", "data", "removal"] => plan with { MayDiscard = false },
            ["failsafe", "mode"] => plan with { Failsafe = true },
            ["synchronous"] => plan with { SyncMode = "on" },
            ["strict", "synchronous"] => plan with { SyncMode = "on", IsStrict = true },
            ["watchdogs"] => plan with { WatchdogMargin = 5 },
            ["etcd", "authentication"] => plan with { HasLogin = true },
            ["check_timeline"] => plan with { CheckTimeline = true },
            ["colocated", "etcd"] => plan with { EtcdApart = false },
            ["empty"] => plan, // The caller handles this option by not waiting for the bootstrap.
            ["one", "etcd"] => plan with { EtcdMembers = 1 },
            _ => throw new TranscriptException($"unknown option: {word}"),
        };

    /// <summary>
    /// Assigns aliases to nodes: <c>A be the leader, B and C the replicas</c>, or in an empty cluster <c>A be the
    /// bootstrapping node</c>.
    /// </summary>
    private void Let(string text)
    {
        if (text.EndsWith(" be the bootstrapping node", StringComparison.Ordinal))
        {
            AwaitFounder(text.Split(' ')[0]);
            return;
        }

        var match = Names().Match(text);
        if (!match.Success)
        {
            throw new TranscriptException("expected: let A be the leader, B and C the replicas");
        }

        _names[match.Groups[1].Value] = Cluster.LeaderNode ?? throw new TranscriptException("there is no leader");
        var replicas = Cluster.Nodes.Where(node => node != Cluster.LeaderNode).ToArray();
        foreach (
            var (name, node) in match
                .Groups[2]
                .Value.Split([", ", " and "], StringSplitOptions.RemoveEmptyEntries)
                .Zip(replicas)
        )
        {
            _names[name] = node;
        }
    }

    private SimNode Node(string name) =>
        _names.GetValueOrDefault(name) ?? throw new TranscriptException($"no node is named {name}");

    private void RunFor(TimeSpan span)
    {
        var until = World.Time.Now + span;
        while (World.Time.RunNext(until))
        {
            Fail();
        }

        Fail();
    }

    private void Fail()
    {
        if (Cluster.Violations.Found.Count > 0)
        {
            throw new TranscriptException($"VIOLATION {Cluster.Violations.Found[0]}");
        }
    }

    /// <param name="whatIsMissing">Returns why the condition does not hold, or null if it holds.</param>
    private void Await(string what, TimeSpan within, Func<string?> whatIsMissing)
    {
        var until = World.Time.Now + within;
        var missing = whatIsMissing();
        while (missing is not null)
        {
            if (World.Time.Now >= until)
            {
                throw new TranscriptException($"still false after {within.TotalSeconds:0} s: {what}. {missing}");
            }

            RunFor(TimeSpan.FromMilliseconds(50));
            missing = whatIsMissing();
        }
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static TimeSpan Seconds(string text) =>
        TimeSpan.FromSeconds(double.Parse(text, CultureInfo.InvariantCulture));

    [GeneratedRegex(@"^(\w+) be the leader(?:, (.+) the replicas?)?$")]
    private static partial Regex Names();
}
