using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Replication;
using HaAgent.Core.Server;

namespace HaAgent.Core.Node;

/// <summary>What a node knows besides its last readings. Only <see cref="After"/> changes it.</summary>
/// <remarks>Each room owns its part: nobody else can write to it.</remarks>
public sealed partial record NodeState
{
    public StoreState Store { get; private init; } = new();
    public ServerState Server { get; private init; } = new();
    public Lineage Lineage { get; private init; } = new();
    public DataEvidence Data { get; private init; } = new();

    public LeadershipState Leadership { get; private init; } = new();
    public FailsafeState Failsafe { get; private init; } = new();
    public PromotionState Promotion { get; private init; } = new();

    /// <summary>Null where this node has no replica, or one that has never told its position.</summary>
    public WalMovement? Wal { get; private init; }

    /// <summary>Null unless the local server is a replica that has answered a probe.</summary>
    public WalStandstill? Standstill { get; private init; }

    /// <summary>Null unless this is a replica that should stream, and lacks WAL.</summary>
    public Starvation? Starvation { get; private init; }

    public PeerSurvey Peers { get; private init; } = new();
    public StandbyProgress Replication { get; private init; } = StandbyProgress.None;
    public UpkeepState UpkeepDone { get; private init; } = new();

    /// <summary>Work of several steps that is under way; null: none is.</summary>
    public Operation? Operation { get; private init; }

    /// <summary>The last one that came to an end of its own.</summary>
    public Operation? EndedOperation { get; private init; }

    /// <summary>The request that a hand-over was tried for; still there afterwards, it is not tried again.</summary>
    public DcsVersion RequestTried { get; private init; }

    /// <summary>This agent discarded a data directory that it had begun to make itself: its claim to found the cluster is void.</summary>
    public bool DiscardedUnfinished { get; private init; }

    /// <summary>That claim, as it was first seen afterwards; <see cref="DcsVersion.Absent"/>: not seen yet.</summary>
    public DcsVersion VoidClaim { get; private init; }

    /// <summary>A restart at a later time; null: none is scheduled.</summary>
    public ScheduledRestart? ScheduledRestart { get; private init; }

    public bool WasPaused { get; private init; }

    /// <summary>The remote primary, when this is a standby cluster; null: it is none.</summary>
    public Upstream? Remote { get; private init; }

    /// <summary>
    /// Whom this cluster has followed until now. It may have stopped a moment ago, with commits that have not come here. Null: there is nothing to ask it for.
    /// </summary>
    public Upstream? FormerRemote { get; private init; }

    /// <summary>SIGTERM or SIGINT was received, or the agent gives up.</summary>
    public bool ShutdownRequested { get; private init; }

    /// <summary>Since when somebody wants this server to stop, and it still runs; null: nobody does.</summary>
    public Instant? LeavingSince { get; private init; }

    /// <summary>Another agent uses this node's name, and answers.</summary>
    public bool NameIsTaken { get; private init; }
}
