using System.Text.Json;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Simulation.Checkers;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Etcd;
using HaAgent.Simulation.Postgres;
using SimServer = HaAgent.Simulation.Postgres.SimServer;

namespace HaAgent.Simulation.Running;

/// <summary>
/// Creates all invariant checkers, routes the cluster's events to them, and updates the coverage counters.
/// </summary>
internal sealed class Watch
{
    private const int DidNotSettle = 1006;
    private const int InternalError = 1030;

    /// <summary>The originator that the servers report for actions of an agent.</summary>
    private const string Agent = "agent";

    private readonly SimCluster _cluster;
    private readonly Clients _clients;
    private readonly OneWriter _oneWriter;
    private readonly CountedLeases _leases;
    private readonly GuardedWord _word;
    private readonly Promotions _promotions;
    private readonly DestructiveSteps _destructive;
    private readonly HandOvers _handOvers;
    private readonly SynchronousCommits _synchronous;
    private readonly Races _races;
    private readonly TrueAnswers _answers;
    private readonly TimelineNumbersAreUsedOnce _timelines;
    private readonly HealthyReplicas _healthy;
    private readonly Subscriber _subscriber;
    private readonly Circles _circles;
    private readonly Callbacks _callbacks;
    private readonly Consents _consents;
    private readonly PromisesKept _promises;
    private readonly AgreedPrimaries _agreed;
    private readonly ManualFailovers _failovers;
    private readonly Contacts _contacts;
    private readonly WriteGate _gate;
    private readonly BlindSpots _blindSpots;
    private readonly NewerHistory _newer;
    private readonly List<(string Node, TimeSpan At)> _raced = [];
    private readonly Dictionary<SimNode, TimeSpan> _promotedAt = [];
    private string? _lastLeader;
    private bool _endedByExpiry;
    private bool _hadShortTimes;

    public Watch(SimCluster cluster)
    {
        _cluster = cluster;
        _clients = new(cluster);
        Exceptions = new(cluster);
        _oneWriter = new(cluster, Exceptions);
        _leases = new(cluster, Exceptions);
        _word = new(cluster, Exceptions);
        _promises = new(cluster, Exceptions);
        _promotions = new(cluster, Exceptions, _promises);
        _destructive = new(cluster);
        _handOvers = new(cluster, Exceptions);
        _failovers = new(cluster);
        _synchronous = new(cluster, Exceptions, _failovers);
        _races = new(cluster, Exceptions);
        _answers = new(cluster);
        _timelines = new(cluster);
        _healthy = new(cluster, Exceptions);
        _subscriber = new(cluster);
        _circles = new(cluster);
        _callbacks = new(cluster);
        _consents = new(cluster);
        _agreed = new(cluster, Exceptions);
        _contacts = new(cluster);
        _gate = new(cluster, Exceptions, _contacts, _failovers, _races);
        _blindSpots = new(cluster, Exceptions, _contacts, _synchronous);
        _newer = new(cluster);
        Convergence = new(cluster);
        NeedlessStops = new(cluster);
    }

    public Exceptions Exceptions { get; }
    public Convergence Convergence { get; }
    public NeedlessStops NeedlessStops { get; }

    public void Count(string what) => _cluster.World.Count(what);

    public void Start()
    {
        _clients.AboutToWrite += _oneWriter.Look;
        _clients.AboutToWrite += _destructive.Look;
        _clients.AboutToWrite += NeedlessStops.Look;
        _clients.AboutToWrite += _races.Look;
        _clients.AboutToWrite += _healthy.Look;
        _clients.AboutToWrite += _subscriber.Look;
        _clients.AboutToWrite += _agreed.Look;
        _cluster.Happened += _promises.Happened;
        _cluster.Happened += _agreed.Happened;
        _cluster.Turned += (node, status) =>
        {
            if (status.Decision is Decision.Fence { Reason.Id: var why })
            {
                _agreed.Fenced(node, why);
            }
        };
        _cluster.Etcd.KeyChanged += OnKeyChanged;
        _cluster.Etcd.EndedByOthers += Exceptions.Excuse;
        _cluster.Etcd.Faults.ReplyLost += lost =>
            Count(lost.Applied ? "fault reply lost" : "reply lost, nothing applied");
        _cluster.Refused += _answers.Refused;
        _cluster.Turned += (node, status) => OnTurned(node, status.Decision.Reason.Id);
        _cluster.Turned += (_, status) => NoteTimes(status);
        _cluster.Turned += _callbacks.Turned;
        _cluster.Told += _callbacks.Told;
        _cluster.Agreed += _consents.Agreed;
        _cluster.World.Journal.EventHappened += OnEvent;
        foreach (var node in _cluster.Nodes)
        {
            node.Guard.Written += (before, after) => _word.Written(node, before, after);
            node.Guard.DeadlineSet += (end, lease) => _leases.Armed(node, end, lease);
            node.Guard.Fired += () => NeedlessStops.Fired(node);
        }

        FollowServers(_cluster.Servers);
        FollowRollbacks();

        _clients.Start();
    }

    /// <summary>Runs the final checks. A run in which an essential checker never ran is a failure.</summary>
    public void End()
    {
        Count("histories");
        foreach (var node in _cluster.Nodes)
        {
            if (node.Agent?.ForeignPost is { } stack)
            {
                _cluster.Violations.Add("code", $"another thread posted to the event loop of {node}: {stack}");
            }
        }

        long[] checkCounts =
        [
            _oneWriter.Checked,
            _promotions.Checked,
            _leases.Checked,
            _word.Checked,
            _callbacks.Checked,
        ];
        if (checkCounts.Contains(0))
        {
            _cluster.Violations.Add("run", "an essential checker never ran");
        }
    }

    private void FollowServers(SimHistory servers)
    {
        servers.Acked += _handOvers.Acknowledged;
        servers.Acked += _synchronous.Acknowledged;
        servers.BecameWritable += OnBecameWritable;
        servers.PromoteIssued += _timelines.PromoteIssued;
        servers.PromoteIssued += OnPromoteIssued;
        servers.TooLate += server =>
            _cluster.Violations.Add("not-after", $"{server.Name} is made writable after its deadline");
        servers.RewindBegun += (target, _) => _destructive.Touched(Node(target), "rewound");
        servers.Discarded += (server, _) =>
        {
            if (server.Directory is { IsMarked: false, HasServed: true })
            {
                _destructive.Touched(Node(server), DestructiveSteps.Removed);
            }
        };
        servers.StopRequested += (server, mode, by) =>
        {
            if (server.IsWritable)
            {
                NeedlessStops.Stopped(Node(server), $"{mode} by the {by}");
            }
        };
    }

    private void OnBecameWritable(SimServer server)
    {
        var node = Node(server);
        _oneWriter.Look();
        _promotions.TookEffect(node);
        _races.TookEffect(node);
        _word.BecameWritable(node);
        _handOvers.BecameWritable(node);
        _synchronous.BecameWritable(node);
        _timelines.BecameWritable(server);
        if (
            _promotedAt.Remove(node, out var issuedAt)
            && (_cluster.World.Time.Now - issuedAt).TotalSeconds > _cluster.Times.Ttl
        )
        {
            Count("promotion outlived the ttl");
        }
    }

    private void OnPromoteIssued(SimServer server, string by)
    {
        if (by != Agent)
        {
            return;
        }

        var node = Node(server);
        _promotedAt[node] = _cluster.World.Time.Now;
        _promotions.Issued(node);
        _consents.Issued(node);
        _word.Promoted(node);
    }

    private void FollowRollbacks()
    {
        _clients.AboutToWrite += _contacts.Look;
        _clients.AboutToWrite += _gate.Look;
        _clients.AboutToWrite += _blindSpots.Look;
        _cluster.Etcd.RollingBack += _ => Exceptions.NoteUnreliableLock();
        _cluster.Etcd.RollingBack += _blindSpots.RollingBack;
        _cluster.WholeDiskReverted += _blindSpots.WholeDiskReverted;
        _cluster.Turned += (_, status) => _contacts.Turned(status);
        _cluster.Turned += JudgeGate;
        _cluster.Servers.BecameWritable += server => _gate.BecameWritable(Node(server));
        _cluster.Servers.RewindBegun += (target, source) => _newer.Touched(target, source, "rewound");
        _cluster.Servers.Discarded += JudgeDiscard;
    }

    private void JudgeGate(SimNode node, NodeStatus status)
    {
        if (status.Decision is Decision.StartJob { Job: JobSpec.StartPrimary or JobSpec.Promote } start)
        {
            _blindSpots.Decided(node);
            _gate.Decided(node, status, isPromotion: start.Job is JobSpec.Promote);
        }
    }

    private void JudgeDiscard(SimServer server, string reason)
    {
        if (
            reason is nameof(DiscardReason.DivergedTimelines) or nameof(DiscardReason.RewindFailed)
            && _cluster.LeaderNode is { Server: { Run.IsInRecovery: false } leader }
        )
        {
            _newer.Touched(server, leader, DestructiveSteps.Removed);
        }
    }

    private SimNode Node(SimServer server) =>
        _cluster.Find(server.Name) ?? throw new InvalidOperationException($"{server.Name} belongs to no node");

    private void OnKeyChanged(KeyChange change)
    {
        if (change.Path == SimCluster.Prefix + "sync")
        {
            _synchronous.Written(change.After?.Value.ToStringUtf8(), change.Cause.Kind);
        }

        if (change.Path != SimCluster.Prefix + "leader")
        {
            return;
        }

        var before = change.Before?.Value.ToStringUtf8() ?? "";
        if (change.After?.Value.ToStringUtf8() is not { Length: > 0 } holder)
        {
            _endedByExpiry = change.Cause.Kind == ChangeCause.LeaseExpiry;
            _races.Lost(_cluster.Find(before));
            if (change.Cause.Kind == ChangeCause.Client && _cluster.Find(before) is { } released)
            {
                _handOvers.Released(released);
            }

            return;
        }

        if (before == holder)
        {
            return;
        }

        _failovers.Granted();
        _gate.Granted(holder);
        _oneWriter.Granted(holder);
        if (_cluster.Find(holder) is { } node && change.Cause.Kind == ChangeCause.Client)
        {
            _consents.Granted(node);
            _handOvers.Granted(node, Optime());
            _races.Granted(node);
            _synchronous.Granted(node);
        }

        if (holder != _lastLeader)
        {
            Count("leader changes");
            if (_endedByExpiry)
            {
                Count("leader changes by expiry");
            }
        }

        _lastLeader = holder;
    }

    private void OnTurned(SimNode node, ReasonId reason)
    {
        _circles.Turned(node);
        if (reason != Races.Race)
        {
            return;
        }

        var now = _cluster.World.Time.Now;
        _raced.RemoveAll(race => now - race.At > TimeSpan.FromMilliseconds(50));
        if (_raced.Exists(race => race.Node != node.Name))
        {
            Count("two candidates raced within 50 ms");
        }

        _raced.Add((node.Name, now));
    }

    private void NoteTimes(NodeStatus status)
    {
        if (!_hadShortTimes && status.Settings.Ttl.TotalSeconds < ClusterPlan.ShortestOfPeers)
        {
            _hadShortTimes = true;
            Count("short ttl in effect");
        }
    }

    private void OnEvent(string node, int id, Func<string> sentence)
    {
        _circles.Happened(node, id);
        if (id is DidNotSettle or InternalError)
        {
            _cluster.Violations.Add("rules", $"{node}: {sentence()}");
        }
    }

    private long? Optime()
    {
        if (_cluster.Etcd.Find(SimCluster.Prefix + "status") is not { } stored)
        {
            return null;
        }

        using var status = JsonDocument.Parse(stored.Value);
        return status.RootElement.TryGetProperty("optime", out var optime) ? optime.GetInt64() : null;
    }
}
