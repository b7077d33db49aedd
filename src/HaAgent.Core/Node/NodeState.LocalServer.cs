using HaAgent.Core.State.Election;
using HaAgent.Core.State.Promotion;
using HaAgent.Core.State.Server;
using HaAgent.Core.State.WriteFaults;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.Node;

/// <summary>Updates what the node knows about its data directory and its server.</summary>
public sealed partial record NodeState
{
    /// <summary>Initializes the state from the server that the agent finds at startup.</summary>
    /// <param name="view">The first readings.</param>
    /// <param name="deadline">The lease guard deadline inherited from the previous agent process, or null.</param>
    private NodeState ApplyStartupReading(NodeView view, Instant? deadline)
    {
        if (!view.IsRunning())
        {
            // While the server was down, the cluster may have moved to a new timeline, or pg_rewind may have been
            // interrupted. So check existing data for divergence, even if it becomes readable only later.
            return this with
            {
                Server = Server.WithStoppedServerFound(),
                Divergence =
                    view.Postgres.Directory is DataDirectory.Empty
                        ? Divergence.WithoutDivergence()
                        : Divergence.WithCheckDue(),
            };
        }

        // The previous agent process set a deadline only if the server was primary or about to become primary. So if
        // there is a deadline, a server that looks like a standby may still be completing a promotion.
        var mayBeInRecovery = view.Postgres.InRecovery ?? true;
        var state = this with
        {
            Server = Server.WithRunningServerFound(mayBePromoting: deadline is not null && mayBeInRecovery),
            HasInheritedDeadline = deadline is not null,
        };
        if (!(view with { State = state }).MayBeWritable())
        {
            return state;
        }

        return state with
        {
            Leadership = Leadership.WithProvisionalAuthority(until: deadline ?? view.At + view.Settings.RetryTimeout),
        };
    }

    /// <summary>Detects a data directory that is damaged, or that was replaced since the server last ran.</summary>
    private NodeState ApplyDirectoryReading(NodeView view)
    {
        // The directory is also marked as damaged while pg_rewind runs, which may yet end without having changed it.
        var isDamaged = view.Directory() is { IsDamaged: true } && view.Job?.Spec is not JobSpec.Rewind;
        var divergence = isDamaged && !view.IsRunning() ? Divergence.WithRepairFailed() : Divergence;
        var identity = view.Directory()?.Identity ?? default;
        if (view.Postgres.Process is ServerProcess.Running running)
        {
            return this with { Server = Server.WithPostmaster(running.Pid, identity), Divergence = divergence };
        }

        if (identity.IsKnown && Server.LastPostmaster.Directory.IsKnown && identity != Server.LastPostmaster.Directory)
        {
            return this with
            {
                Server = Server.WithReplacedDirectory(identity, isReplacedByAgent: IsReplacingDirectory(view)),
                Divergence = divergence.WithCheckDue(),
            };
        }

        return this with
        {
            Divergence = divergence,
        };
    }

    private static bool IsReplacingDirectory(NodeView view) =>
        view.Job?.Spec is JobSpec.BaseBackup or JobSpec.Bootstrap or JobSpec.Discard;

    private NodeState ApplyServerReading(NodeView view)
    {
        if (!view.IsRunning())
        {
            var server = view.Job is null
                ? Server
                    .WithPrimaryExited(view.At, minUptime: view.Settings.Ttl)
                    .WithStandbyExited(view.At, minUptime: view.Settings.LoopWait)
                : Server;
            return this with
            {
                Server = server
                    .WithoutPostmaster(view.Settings.ReloadCount)
                    .WithCrashedWal(view.Directory()?.CrashedWal)
                    .WithStandbysReplayed(GetPeerReplayPositions(), view.At),
                Promotion = Promotion.WithoutReservation(),
                Housekeeping = Housekeeping.WithCheckpoint(CheckpointState.NotNeeded),

                // Schedule a divergence check if the directory is empty. Data that appears there later has an unknown
                // history, unless one of the agent's jobs created it.
                Divergence = view.Postgres.Directory is DataDirectory.Empty ? Divergence.WithCheckDue() : Divergence,
            };
        }

        if (view.IsExitingForHandover())
        {
            return this; // The probe may predate the shutdown, so it does not show that the server is up.
        }

        if (view.Sql() is not { } sql)
        {
            return view.IsStartingUp() ? this with { Server = Server.WithConnectionsRejected(view.At) } : this;
        }

        var state = this with { Server = Server.WithQuerySucceeded(sql) };
        return sql.InRecovery
            ? state
            : state with
            {
                Promotion = PromotionState.None,
                Divergence = Divergence.WithoutDivergence(),
            };
    }

    private IEnumerable<Lsn> GetPeerReplayPositions() =>
        Peers.Readings.Values.Select(reading => (reading.Response as PeerResponse.Answered)?.Replayed ?? Lsn.Unknown);

    /// <summary>Records which timeline the server writes or streams.</summary>
    private NodeState TrackTimeline(NodeView view)
    {
        if (!view.IsRunning())
        {
            return TrackTimelineOfStoppedPrimary(view);
        }

        if (view.Sql() is not { } sql)
        {
            return this;
        }

        if (!sql.InRecovery && sql.Timeline.IsKnown)
        {
            var needsCheckpoint = WasPromotedWithoutCheckpoint(view, sql.Timeline);
            return this with
            {
                Divergence = Divergence.WithPrimaryTimeline(sql.Timeline),
                Housekeeping = needsCheckpoint ? Housekeeping.WithCheckpoint(CheckpointState.Due) : Housekeeping,
            };
        }

        if (!sql.IsStreaming)
        {
            return this;
        }

        var isOnLeadersTimeline =
            view.IsLeaderRunningPrimary()
            && sql.Timeline.IsKnown
            && sql.Timeline == view.Cluster?.LeaderMember?.Timeline;
        return this with
        {
            Divergence = Divergence.WithStreaming(isOnLeadersTimeline ? (view.LeaderName(), sql.Timeline) : null),
        };
    }

    private NodeState TrackTimelineOfStoppedPrimary(NodeView view)
    {
        var directory = view.Directory();
        if (directory is null || !directory.WasPrimary || directory.IsUnfinished)
        {
            return this;
        }

        // After a promotion, pg_control shows the previous timeline until the first checkpoint. So keep the timeline
        // that the agent last saw if that one is higher.
        var timeline = Timeline.Max(Divergence.LocalPrimaryTimeline, directory.Checkpoint.Timeline);
        return this with { Divergence = Divergence.WithPrimaryTimeline(timeline) };
    }

    /// <summary>
    /// Returns whether an operator or an earlier agent process has promoted the server, and <c>pg_control</c> still
    /// shows the previous timeline. Until the next checkpoint, pg_rewind would find that no rewind is required.
    /// </summary>
    private bool WasPromotedWithoutCheckpoint(NodeView view, Timeline timeline)
    {
        var isNewTimeline = timeline != Divergence.LocalPrimaryTimeline;
        var controlTimeline = view.Directory()?.Checkpoint.Timeline ?? timeline;
        return isNewTimeline && controlTimeline < timeline && Housekeeping.Checkpoint == CheckpointState.NotNeeded;
    }

    private NodeState TrackWriteHealth(NodeView view)
    {
        var health = view.IsRunning() ? WriteHealth : WriteHealth.WithoutPostmaster();
        health = health.WithKilledProcesses(view.IsKilled(), view.At);
        health = Server.WasFenced ? health.WithRestartInProgress(view.At, view.Settings.UnwritableTimeout) : health;
        var wasRestarted =
            view.Postgres.Process is ServerProcess.Running running && running.Since > health.SteppingDownSince;
        var isIdle = view.Job is null && !Server.IsBeingFenced;
        var lastLeader = Dcs.LastWithLeader?.LeaderName ?? view.LeaderName();
        return this with
        {
            WriteHealth = isIdle && (wasRestarted || !view.HasLease()) ? health.WithoutStepDown() : health,
            LastVoluntaryFailover = VoluntaryFailover.Update(LastVoluntaryFailover, view.Cluster, lastLeader, view.At),
        };
    }

    private NodeState TrackCopyableSlots(NodeView view) =>
        this with
        {
            SlotsCopyableSince = WantedSlots.GetCopyableSlots(view).IsEmpty ? null : SlotsCopyableSince ?? view.At,
        };

    private NodeState TrackPlannedStop(NodeView view) =>
        this with
        {
            StopPlannedSince = IsStopPlanned(view) ? StopPlannedSince ?? view.At : null,
        };

    private bool IsStopPlanned(NodeView view)
    {
        var isAgentExiting = IsShutdownRequested && !view.Settings.Pause;
        return view.IsRunning()
            && (isAgentExiting || Procedure is { WillStopServer: true } || !WantedSlots.GetSlotsToCopy(view).IsEmpty);
    }
}
