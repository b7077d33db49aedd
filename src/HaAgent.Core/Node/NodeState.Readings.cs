using HaAgent.Core.Cluster;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Replication;
using HaAgent.Core.Server;

namespace HaAgent.Core.Node;

/// <summary>The state transitions that the readings of an iteration cause before the rules are evaluated.</summary>
public sealed partial record NodeState
{
    /// <summary>Applies all readings. The state of <paramref name="view"/> must be this state.</summary>
    private NodeState AfterReadings(NodeView view)
    {
        var state = AfterDirectory(view)
            .AfterServer(view)
            .AfterTimeline(view)
            .AfterStreaming(view)
            .AfterStandbys(view)
            .AfterWalMovement(view);
        state = state.AfterPause(view with { State = state }).AfterRemote(view);
        state = state.AfterDcsRollback(view with { State = state });
        state = state.AfterLockOrigin(view with { State = state });
        state = state.AfterData(view with { State = state });
        state = state.AfterSnapshot(view with { State = state }).AfterInitializeKey(view.Cluster);
        state = state with
        {
            Dcs = state.Dcs.WithObservation(
                isRegistered: view.Cluster?.FindMember(view.Self) is not null,
                Dcs.ShortTiming.Update(view.Cluster, view.Settings, view.Self, view.At),
                view.At
            ),
        };
        state = state with { StopPlannedSince = IsStopPlanned(view) ? StopPlannedSince ?? view.At : null };
        return state.AfterAuthorityCheck(view with { State = state });
    }

    private bool IsStopPlanned(NodeView view)
    {
        var isShuttingDown = IsShutdownRequested && !view.Settings.Pause;
        return view.IsRunning()
            && (isShuttingDown || Operation is { IsAboutToStop: true } || !WantedSlots.GetSlotsToCopy(view).IsEmpty);
    }

    /// <summary>Initializes the state from the server that the agent finds at startup.</summary>
    /// <param name="view">The first readings.</param>
    /// <param name="deadline">The lease guard deadline that the previous agent process left behind, or null.</param>
    private NodeState AfterAdoption(NodeView view, Instant? deadline)
    {
        if (!view.IsRunning())
        {
            // The cluster may have moved to a new timeline since, or a pg_rewind may have been interrupted.
            return this with
            {
                Server = Server.FoundStopped(),
                Divergence = view.Directory() is null ? Divergence.WithoutDivergence() : Divergence.WithCheckDue(),
            };
        }

        // A deadline is left only for a server that was primary or was about to become one. A server that looks like a
        // standby may therefore still complete its promotion.
        var state = this with
        {
            Server = Server.FoundRunning(mayBePromoting: deadline is not null && view.Postgres.InRecovery != false),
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

    /// <summary>
    /// Detects a data directory that is damaged, or that is not the one that the server last ran from.
    /// </summary>
    private NodeState AfterDirectory(NodeView view)
    {
        var lineage =
            view.Directory() is { IsDamaged: true } && !view.IsRunning() ? Divergence.AfterRepairFailed() : Divergence;
        var identity = view.Directory()?.Identity ?? default;
        if (view.Postgres.Process is ServerProcess.Running { Pid: var pid })
        {
            return this with { Server = Server.WithPostmaster(pid, identity), Divergence = lineage };
        }

        if (identity.IsKnown && Server.LastPostmaster.Directory.IsKnown && identity != Server.LastPostmaster.Directory)
        {
            return this with
            {
                Server = Server.WithReplacedDirectory(identity, isReplacedByAgent: IsReplacingDirectory(view)),
                Divergence = lineage.WithCheckDue(),
            };
        }

        return this with
        {
            Divergence = lineage,
        };
    }

    private static bool IsReplacingDirectory(NodeView view) =>
        view.Job is { Spec: JobSpec.BaseBackup or JobSpec.Bootstrap or JobSpec.Discard };

    private NodeState AfterServer(NodeView view)
    {
        if (!view.IsRunning())
        {
            var server = view.Job is null ? Server.AfterPrimaryExit(view.At, minUptime: view.Settings.Ttl) : Server;
            return this with
            {
                Server = server.WithoutPostmaster(view.Settings.ReloadCount),
                Promotion = Promotion.WithoutReservation(),
                Housekeeping = Housekeeping.WithCheckpoint(CheckpointState.NotNeeded),

                // If data appears in the empty directory without a job creating it, its history is unknown.
                Divergence = view.Postgres.Directory is DataDirectory.Empty ? Divergence.WithCheckDue() : Divergence,
            };
        }

        if (view.IsShuttingDown())
        {
            return this; // A probe from before the shutdown must not be taken as a sign that the server is up.
        }

        if (view.Sql() is not { } sql)
        {
            return view.IsStartingUp() ? this with { Server = Server.WithStartupInProgress(view.At) } : this;
        }

        var state = this with { Server = Server.AfterQuerySucceeded(sql.InRecovery) };
        return sql.InRecovery
            ? state
            : state with
            {
                Promotion = PromotionState.None,
                Divergence = Divergence.WithoutDivergence(),
            };
    }

    /// <summary>Records which timeline the server writes or streams.</summary>
    private NodeState AfterTimeline(NodeView view)
    {
        switch (view.Sql())
        {
            case { InRecovery: false, Timeline.IsKnown: true } sql:
                return this with { Divergence = Divergence.WithPrimaryTimeline(sql.Timeline) };

            case { IsStreaming: true } sql:
                var isOnLeadersTimeline =
                    view.IsLeaderRunningPrimary()
                    && sql.Timeline.IsKnown
                    && sql.Timeline == view.Cluster?.LeaderMember?.Timeline;
                return this with
                {
                    Divergence = Divergence.WithStreaming(
                        isOnLeadersTimeline ? (view.LeaderName(), sql.Timeline) : null
                    ),
                };

            case null when !view.IsRunning() && view.Directory() is { } directory && WasPrimary(directory):
                // After a promotion, the control file shows the previous timeline until the first checkpoint.
                return this with
                {
                    Divergence = Divergence.WithPrimaryTimeline(
                        Timeline.Max(Divergence.LastPrimaryTimeline, directory.Checkpoint.Timeline)
                    ),
                };

            default:
                return this;
        }
    }

    private static bool WasPrimary(DataDirectory.Initialized directory) =>
        directory
            is {
                HasStandbySignal: false,
                IsUnfinished: false,
                HasBackupLabel: false,
                State: not (ControlState.ShutDownInRecovery or ControlState.InArchiveRecovery)
            };

    /// <summary>Schedules another divergence check for a replica that fails to stream.</summary>
    /// <remarks>
    /// A standby can turn out to have diverged only after it has replayed its local WAL. While it is not streaming, the
    /// timeline that it reports is not reliable either.
    /// </remarks>
    private NodeState AfterStreaming(NodeView view)
    {
        var timeout = view.Settings.LoopWait + view.Settings.RetryTimeout;
        var shouldStream = view.IsReplica() && view.HasOtherLeader() && !view.Settings.Tags.NoStream;
        var leaderLsn = shouldStream && view.Cluster is { } cluster ? cluster.Status.Optime : Lsn.Unknown;
        return this with
        {
            Divergence = IsReplicationStuck(view)
                ? Divergence.WithStall(view.At, view.Sql()?.Replayed ?? Lsn.Unknown, timeout)
                : Divergence.WithoutStall(),
            ReplicationStall = ReplicationStall.Update(ReplicationStall, view.At, view.Position(), leaderLsn),
        };
    }

    private bool IsReplicationStuck(NodeView view)
    {
        if (view.Job is not null || view.Sql() is not { InRecovery: true } sql || view.GetRunningPrimary() is null)
        {
            return false;
        }

        var followsPrimary =
            view.GetUpstream() is { } source && (source.Name == view.LeaderName() || source.Remote is not null);
        return followsPrimary && (!sql.IsStreaming || IsStreamingWithoutReplay(sql));
    }

    /// <summary>Tracks whether WAL arrives.</summary>
    /// <remarks>
    /// A remote primary does not publish its timeline. Arriving WAL is therefore the only sign that the server at its
    /// address has changed since the last divergence check.
    /// </remarks>
    private NodeState AfterWalMovement(NodeView view)
    {
        var wal =
            view.IsRunning() && !view.IsPrimary()
                ? WalMovement.Update(Wal, view.Sql()?.QueriedAt ?? view.At, view.Position(), view.Settings.LoopWait)
                : null;
        var hasNewWal = wal is { HasMoved: true } && wal != Wal;
        var followsRemote = view.Settings.Standby is not null && hasNewWal && view.Sql() is { IsStreaming: true };
        var standstill = view.Sql() is { InRecovery: true } sql ? WalStandstill.Update(Standstill, sql) : Standstill;
        return this with
        {
            Wal = wal,
            Standstill = view.IsRunning() && !view.IsPrimary() ? standstill : null,
            Divergence = followsRemote ? Divergence.WithRecheck() : Divergence,
        };
    }

    /// <summary>
    /// Returns whether the replica has reconnected but replays nothing. This happens when the upstream has a different
    /// timeline with the same ID: PostgreSQL receives its WAL, fails to apply it, and disconnects again.
    /// </summary>
    private bool IsStreamingWithoutReplay(SqlReading.Answered sql) =>
        Divergence.NotStreamingSince is not null && !sql.ReplayPaused && IsReplayStalled(sql);

    private bool IsReplayStalled(SqlReading.Answered sql) =>
        sql.Replayed == Divergence.StalledAtLsn && sql.Replayed < sql.LatestEnd;

    /// <summary>Tracks how much WAL each standby has confirmed.</summary>
    private NodeState AfterStandbys(NodeView view) =>
        view.Sql() switch
        {
            { } sql when view.Settings.Sync.IsOn => this with
            {
                Replication = WithDistrusted(Replication.WithProbe(sql), view, sql),
            },
            null when view.IsRunning() => this,
            _ => this with { Replication = Replication.Reset() },
        };

    private StandbyProgress WithDistrusted(StandbyProgress progress, NodeView view, SqlReading.Answered sql)
    {
        if (sql.InRecovery)
        {
            return progress;
        }

        var members = ((view.Cluster ?? Dcs.Last)?.Members ?? []).RemoveAll(member => member.Name == view.Self);
        var names = members.Select(member => member.Name.Value).Concat(progress.ParsedNames.Names);
        var distrusted = progress.Distrusted.Update(sql, names, members, view.Settings);
        return progress.WithDistrusted(distrusted, view.Cluster?.Sync, view.Self);
    }

    /// <summary>
    /// Tracks the initialize key of this node's failed bootstrap. A key with a different version belongs to another
    /// node and must not be deleted.
    /// </summary>
    private NodeState AfterInitializeKey(ClusterState? cluster)
    {
        if (!HasAbandonedBootstrap || cluster is null)
        {
            return this;
        }

        var isSameKey =
            AbandonedInitializeVersion == DcsVersion.Absent || AbandonedInitializeVersion == cluster.InitializeVersion;
        return cluster.Initialize == "" && isSameKey
            ? this with
            {
                AbandonedInitializeVersion = cluster.InitializeVersion,
            }
            : this with
            {
                HasAbandonedBootstrap = false,
            };
    }

    /// <summary>
    /// Handles a change of the remote primary, which invalidates the result of the last divergence check.
    /// </summary>
    private NodeState AfterRemote(NodeView view)
    {
        var remote = view.GetRemotePrimary();
        if (remote?.ConnUrl == Remote?.ConnUrl)
        {
            var hasPrimary = view.IsLeaderRunningPrimary() || view.IsPrimary();
            return FormerRemote is not null && hasPrimary ? this with { FormerRemote = null } : this;
        }

        var needsCheck =
            view.Directory() is not null
            && (remote is not null || Divergence.State is RewindState.Needed or RewindState.Failed);
        return this with
        {
            Remote = remote,
            FormerRemote = remote is null && Remote is { HasAddress: true } && !view.IsPrimary() ? Remote : null,
            Divergence = needsCheck ? Divergence.WithCheckDue() : Divergence,
        };
    }

    private NodeState AfterPause(NodeView view)
    {
        if (view.IsPaused() == WasPaused)
        {
            return this;
        }

        var state = this with { WasPaused = view.IsPaused() };
        if (view.IsPaused())
        {
            return state;
        }

        if (!view.MayBeWritable())
        {
            return state with { Divergence = Divergence.WithCheckDue() };
        }

        if (view.HasLease() && view.At < Leadership.Authority.FenceAt)
        {
            return state;
        }

        return state with
        {
            Leadership = Leadership.AfterPauseEnded(view.At, view.Settings.RetryTimeout),
        };
    }

    private NodeState AfterSnapshot(NodeView view)
    {
        if (view.Dcs is not DcsReading.Available { Cluster: var cluster, AsOf: var asOf })
        {
            return this;
        }

        var state = this with
        {
            Dcs = cluster.HasValidInitialize || view.HasLease() ? Dcs.Joined() : Dcs,
            Failsafe = Failsafe.WithSnapshot(
                cluster,
                view.Self,
                view.Settings.Failsafe,
                asOf,
                wasLockReleased: Dcs.WasLockReleased(cluster)
            ),
        };
        if (cluster.Leader is null)
        {
            var dcsState = state.Dcs.WithoutLeader(cluster, view.Self, view.At, view.Settings.Ttl);
            return state with { Dcs = dcsState, Peers = dcsState.Loss == Dcs.Loss ? Peers : Peers.WithoutReadings() };
        }

        state = state with { Dcs = state.Dcs.WithLeader(cluster, view.At), Peers = Peers.AfterLeaderSeen() };
        var (leaderTimeline, localTimeline) = (cluster.LeaderMember?.Timeline ?? Timeline.Unknown, view.Timeline());
        var canCompare = leaderTimeline.IsKnown && (localTimeline.IsKnown || IsStartupOverdue(view));
        if (cluster.LeaderName == view.Self || !canCompare)
        {
            return state;
        }

        var isPrimary = cluster.LeaderMember is { IsPrimaryByRole: true };
        return state with
        {
            Divergence = Divergence.WithLeaderTimeline(cluster.LeaderName, leaderTimeline, localTimeline, isPrimary),
        };
    }

    /// <summary>
    /// A standby that does not accept connections after this time may be waiting for WAL that its leader never had. The
    /// divergence check reads only its control file, so it does no harm if the standby just has a lot of WAL to replay.
    /// </summary>
    private static bool IsStartupOverdue(NodeView view) =>
        view.IsStartingStandby()
        && view.State.Server.StartingSince is { } since
        && view.At >= since + view.Settings.LoopWait + view.Settings.RetryTimeout;

    /// <summary>
    /// Removes the write authority if the guard has fired, or if the server is not writable and the authority is no
    /// longer valid.
    /// </summary>
    private NodeState AfterAuthorityCheck(NodeView view)
    {
        // The guard has killed the server, regardless of what the DCS shows. Its last WAL may not have been replicated.
        var state = view.Guard.HasFired
            ? WithoutAuthority() with
            {
                Divergence = Divergence.WithCheckDueUnlessDiverged(),
            }
            : this;
        if (view.MayBeWritable())
        {
            return state;
        }

        var isLost = state.Leadership.Authority switch
        {
            WriteAuthority.Lease lease => lease.HasExpired(view.At) || view.HasOtherLeader() || view.IsLeaderless(),
            // Both apply only to a running primary.
            WriteAuthority.Provisional or WriteAuthority.FailsafePromises => true,
            _ => false,
        };
        return isLost ? state.WithoutAuthority() : state;
    }

    private NodeState WithoutAuthority() =>
        this with
        {
            Leadership = Leadership.WithoutAuthority(),
            Promotion = Promotion.WithStep(PromotionStep.NotAttempted),
        };
}
