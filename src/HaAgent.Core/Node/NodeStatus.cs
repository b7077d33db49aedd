using HaAgent.Core.Cluster;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Node;

/// <summary>Everything the REST API answers from: published by the loop after each turn, immutable, complete.</summary>
/// <remarks>
/// Answers are this object <em>and the clock</em>: <see cref="LeaderUntil"/> and <see cref="ValidUntil"/> are compared at the
/// moment of the request, so an agent whose loop hangs stops claiming anything by itself.
/// </remarks>
public sealed record NodeStatus
{
    public required NodeName Name { get; init; }
    public required string Scope { get; init; }
    public required Instant PublishedAt { get; init; }

    /// <summary>Health answers turn 503 when the clock has passed this: the loop no longer speaks for the node.</summary>
    public required Instant ValidUntil { get; init; }

    /// <summary>This node is the leader until then; in the past when it is not. Under pause without a deadline: <see cref="Instant.Never"/>.</summary>
    public required Instant LeaderUntil { get; init; }

    /// <summary>When the next cycle is planned; for <c>/liveness</c>.</summary>
    public required Instant NextRun { get; init; }

    public required PostgresState State { get; init; }
    public required PostgresRole Role { get; init; }
    public required PostgresReading Postgres { get; init; }
    public required HaSettings Settings { get; init; }

    /// <summary>This primary goes on by the members' word, or this node has given its own to one.</summary>
    public bool IsFailsafeActive { get; init; }

    /// <summary>Its position is left out of answers: it will not lead with it, and nobody is to wait for it.</summary>
    public bool WithholdsPosition { get; init; }

    /// <summary>The timeline of the last leader that this node knows of, even if the DCS has lost it.</summary>
    public Timeline ClusterTimeline { get; init; }

    /// <summary>It was a primary, another member leads now, and it may hold rows that the leader does not have. Checks for a replica answer 503.</summary>
    public bool RefusesReaders { get; init; }

    /// <summary>Synchronous replication is strict, and no standby is left to confirm a commit: clients wait.</summary>
    public bool AreCommitsDelayed { get; init; }

    /// <summary>What the store says; null while it is silent. Whatever is told of leadership rests on this alone.</summary>
    public ClusterState? Cluster { get; init; }

    /// <summary>What the store said last, however long ago; null when it has never answered.</summary>
    public ClusterState? LastCluster { get; init; }

    /// <summary>Until then <see cref="LastCluster"/> is no older than <c>ttl</c>.</summary>
    public Instant LastClusterUntil { get; init; }

    /// <summary>What the running server last said of its replication, also while it does not answer; null: nothing, or it does not replicate.</summary>
    public string? LastReplicationState { get; init; }

    /// <summary>When the store last answered a full read; null: never.</summary>
    public DateTimeOffset? DcsLastSeen { get; init; }

    public System.Collections.Immutable.ImmutableArray<Server.PendingParameter> PendingRestart { get; init; } = [];

    /// <summary>A restart at a later time; null: none is scheduled.</summary>
    public Node.ScheduledRestart? ScheduledRestart { get; init; }

    /// <summary>The last decision, with its reason.</summary>
    public required Decision Decision { get; init; }

    /// <summary>Why this node must not lead until somebody does something about it, as a sentence; null: it may.</summary>
    public string? MayNotLead { get; init; }

    /// <summary>What this node cannot mend by itself, or has failed to so far, as a sentence; null: nothing.</summary>
    public string? Trouble { get; init; }

    /// <summary>The rule that made it, and the operator's sentence.</summary>
    public string RuleId { get; init; } = "";
    public string ReasonText { get; init; } = "";

    /// <summary>The job that runs, as its label; null when none does.</summary>
    public string? Job { get; init; }

    /// <summary>How late due renewals of the lease were sent since the agent started.</summary>
    public DelayHistogram RenewalDelays { get; init; } = DelayHistogram.Empty;

    /// <summary>How long it took the loop to know what came of a renewal that it had sent.</summary>
    public DelayHistogram RenewalAnswers { get; init; } = DelayHistogram.Empty;

    public GuardReading Guard { get; init; } = GuardReading.Watching;

    /// <summary>What the loop has counted and measured since the agent started.</summary>
    public LoopFigures Figures { get; init; } = LoopFigures.None;

    public bool IsPaused => Settings.Pause;

    public bool IsLeader(Instant at) => at < LeaderUntil;

    /// <summary>What the store says, or said no longer than <c>ttl</c> ago: good enough for readers. Null: nothing is known.</summary>
    public ClusterState? ClusterAt(Instant at) => Cluster ?? (at < LastClusterUntil ? LastCluster : null);

    public bool IsStale(Instant at) => at >= ValidUntil;
}

/// <summary>The one reference that the loop replaces and everybody else reads.</summary>
public sealed class StatusBoard
{
    private volatile NodeStatus? _latest;

    /// <summary>Null until the first turn has ended.</summary>
    public NodeStatus? Latest => _latest;

    /// <summary>Raised on the publisher's thread; handlers must be quick and must not throw.</summary>
    public event Action<NodeStatus>? Published;

    public void Publish(NodeStatus status)
    {
        _latest = status;
        Published?.Invoke(status);
    }
}
