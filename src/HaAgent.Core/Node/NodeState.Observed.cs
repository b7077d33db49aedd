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
            .AfterWal(view)
            .AfterStream(view)
            .AfterStandbys(view)
            .AfterMovement(view);
        state = state.AfterPause(view with { State = state }).AfterRemote(view);
        state = state.AfterDcsRollback(view with { State = state });
        state = state.AfterLockOrigin(view with { State = state });
        state = state.AfterData(view with { State = state });
        state = state.AfterPicture(view with { State = state }).AfterClaim(view.Cluster);
        state = state with
        {
            Store = state.Store.Seen(
                isKnown: view.Cluster?.Find(view.Self) is not null,
                Store.ShortTimes.After(view.Cluster, view.Settings, view.Self, view.At),
                view.At
            ),
        };
        state = state with { LeavingSince = IsStopPlanned(view) ? LeavingSince ?? view.At : null };
        return state.AfterLoss(view with { State = state });
    }

    private bool IsStopPlanned(NodeView view)
    {
        var isShuttingDown = ShutdownRequested && !view.Settings.Pause;
        return view.Running()
            && (isShuttingDown || Operation is { IsAboutToStop: true } || !WantedSlots.ToCopy(view).IsEmpty);
    }

    /// <summary>Initializes the state from the server that the agent finds at startup.</summary>
    /// <param name="view">The first readings.</param>
    /// <param name="deadline">The lease guard deadline that the previous agent process left behind, or null.</param>
    private NodeState AfterAdoption(NodeView view, Instant? deadline)
    {
        if (!view.Running())
        {
            // The cluster may have moved to a new timeline since, or a pg_rewind may have been interrupted.
            return this with
            {
                Server = Server.FoundStopped(),
                Lineage = view.Directory() is null ? Lineage.Settled() : Lineage.InDoubt(),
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
            Leadership = Leadership.NotKnown(until: deadline ?? view.At + view.Settings.RetryTimeout),
        };
    }

    /// <summary>
    /// Detects a data directory that is damaged, or that is not the one that the server last ran from.
    /// </summary>
    private NodeState AfterDirectory(NodeView view)
    {
        var lineage = view.Directory() is { Damaged: true } && !view.Running() ? Lineage.Broken() : Lineage;
        var identity = view.Directory()?.Identity ?? default;
        if (view.Postgres.Process is ServerProcess.Running { Pid: var pid })
        {
            return this with { Server = Server.Runs(pid, identity), Lineage = lineage };
        }

        if (identity.IsKnown && Server.Served.Directory.IsKnown && identity != Server.Served.Directory)
        {
            return this with { Server = Server.Lost(identity, isOwnWork: IsMaking(view)), Lineage = lineage.InDoubt() };
        }

        return this with
        {
            Lineage = lineage,
        };
    }

    private static bool IsMaking(NodeView view) =>
        view.Job is { Spec: JobSpec.BaseBackup or JobSpec.Bootstrap or JobSpec.Discard };

    private NodeState AfterServer(NodeView view)
    {
        if (!view.Running())
        {
            var server = view.Job is null ? Server.PrimaryEnded(view.At, shortLife: view.Settings.Ttl) : Server;
            return this with
            {
                Server = server.WentDown(view.Settings.Reloads),
                Promotion = Promotion.NumberMayBeUsed(),
                UpkeepDone = UpkeepDone.CheckpointIs(CheckpointState.NotNeeded),

                // If data appears in the empty directory without a job creating it, its history is unknown.
                Lineage = view.Postgres.Directory is DataDirectory.Empty ? Lineage.InDoubt() : Lineage,
            };
        }

        if (view.IsShuttingDown())
        {
            return this; // A probe from before the shutdown must not be taken as a sign that the server is up.
        }

        if (view.Sql() is not { } sql)
        {
            return view.IsStartingUp() ? this with { Server = Server.BeganToStart(view.At) } : this;
        }

        var state = this with { Server = Server.Answers(sql.InRecovery) };
        return sql.InRecovery ? state : state with { Promotion = PromotionState.None, Lineage = Lineage.Settled() };
    }

    /// <summary>Records which timeline the server writes or streams.</summary>
    private NodeState AfterWal(NodeView view)
    {
        switch (view.Sql())
        {
            case { InRecovery: false, Timeline.IsKnown: true } sql:
                return this with { Lineage = Lineage.Writes(sql.Timeline) };

            case { ReplicationState: "streaming" } sql:
                var isOnLeadersTimeline =
                    view.LeaderIsRunningPrimary()
                    && sql.Timeline.IsKnown
                    && sql.Timeline == view.Cluster?.LeaderMember?.Timeline;
                return this with
                {
                    Lineage = Lineage.Streams(isOnLeadersTimeline ? (view.LeaderName(), sql.Timeline) : null),
                };

            case null when !view.Running() && view.Directory() is { } directory && WasPrimary(directory):
                // After a promotion, the control file shows the previous timeline until the first checkpoint.
                return this with
                {
                    Lineage = Lineage.Writes(Timeline.Max(Lineage.WroteOn, directory.Checkpoint.Timeline)),
                };

            default:
                return this;
        }
    }

    private static bool WasPrimary(DataDirectory.Initialized directory) =>
        directory
            is {
                HasStandbySignal: false,
                Unfinished: false,
                HasBackupLabel: false,
                State: not (ControlState.ShutDownInRecovery or ControlState.InArchiveRecovery)
            };

    /// <summary>Schedules another divergence check for a replica that fails to stream.</summary>
    /// <remarks>
    /// A standby can turn out to have diverged only after it has replayed its local WAL. While it is not streaming, the
    /// timeline that it reports is not reliable either.
    /// </remarks>
    private NodeState AfterStream(NodeView view)
    {
        var timeout = view.Settings.LoopWait + view.Settings.RetryTimeout;
        var shouldStream = view.IsReplica() && view.LeaderIsAnother() && !view.Settings.Tags.NoStream;
        var leaderLsn = shouldStream && view.Cluster is { } cluster ? cluster.Status.Optime : Lsn.Unknown;
        return this with
        {
            Lineage = IsReplicationStuck(view)
                ? Lineage.GotStuck(view.At, view.Sql()?.Replayed ?? Lsn.Unknown, timeout)
                : Lineage.GotOn(),
            Starvation = Starvation.After(Starvation, view.At, view.Position(), leaderLsn),
        };
    }

    private bool IsReplicationStuck(NodeView view)
    {
        if (view.Job is not null || view.Sql() is not { InRecovery: true } sql || view.RunningPrimary() is null)
        {
            return false;
        }

        var followsPrimary =
            view.Upstream() is { } source && (source.Name == view.LeaderName() || source.Remote is not null);
        return followsPrimary && (sql.ReplicationState != "streaming" || IsFedInVain(sql));
    }

    /// <summary>Tracks whether WAL arrives.</summary>
    /// <remarks>
    /// A remote primary does not publish its timeline. Arriving WAL is therefore the only sign that the server at its
    /// address has changed since the last divergence check.
    /// </remarks>
    private NodeState AfterMovement(NodeView view)
    {
        var wal =
            view.Running() && !view.IsPrimary()
                ? WalMovement.After(Wal, view.Sql()?.AskedAt ?? view.At, view.Position(), view.Settings.LoopWait)
                : null;
        var hasNewWal = wal is { HasMoved: true } && wal != Wal;
        var followsRemote =
            view.Settings.Standby is not null && hasNewWal && view.Sql() is { ReplicationState: "streaming" };
        var standstill = view.Sql() is { InRecovery: true } sql ? WalStandstill.After(Standstill, sql) : Standstill;
        return this with
        {
            Wal = wal,
            Standstill = view.Running() && !view.IsPrimary() ? standstill : null,
            Lineage = followsRemote ? Lineage.Reopened() : Lineage,
        };
    }

    /// <summary>
    /// Returns whether the replica has reconnected but replays nothing. This happens when the upstream has a different
    /// timeline with the same ID: PostgreSQL receives its WAL, fails to apply it, and disconnects again.
    /// </summary>
    private bool IsFedInVain(SqlReading.Answered sql) =>
        Lineage.NotStreamingSince is not null && !sql.ReplayPaused && IsReplayStalled(sql);

    private bool IsReplayStalled(SqlReading.Answered sql) =>
        sql.Replayed == Lineage.StandsAt && sql.Replayed < sql.LatestEnd;

    /// <summary>Tracks how much WAL each standby has confirmed.</summary>
    private NodeState AfterStandbys(NodeView view) =>
        view.Sql() switch
        {
            { } sql when view.Settings.Sync.IsOn => this with
            {
                Replication = WithDistrusted(Replication.Looked(sql), view, sql),
            },
            null when view.Running() => this,
            _ => this with { Replication = Replication.Forgotten() },
        };

    private StandbyProgress WithDistrusted(StandbyProgress progress, NodeView view, SqlReading.Answered sql)
    {
        if (sql.InRecovery)
        {
            return progress;
        }

        var members = ((view.Cluster ?? Store.Last)?.Members ?? []).RemoveAll(member => member.Name == view.Self);
        var names = members.Select(member => member.Name.Value).Concat(progress.InForce.Names);
        var distrusted = progress.Distrusted.After(sql, names, members, view.Settings);
        return progress.Distrusts(distrusted, view.Cluster?.Sync, view.Self);
    }

    /// <summary>
    /// Tracks the initialize key of this node's failed bootstrap. A key with a different version belongs to another
    /// node and must not be deleted.
    /// </summary>
    private NodeState AfterClaim(ClusterState? cluster)
    {
        if (!DiscardedUnfinished || cluster is null)
        {
            return this;
        }

        var isSameKey = VoidClaim == DcsVersion.Absent || VoidClaim == cluster.InitializeVersion;
        return cluster.Initialize == "" && isSameKey
            ? this with
            {
                VoidClaim = cluster.InitializeVersion,
            }
            : this with
            {
                DiscardedUnfinished = false,
            };
    }

    /// <summary>
    /// Handles a change of the remote primary, which invalidates the result of the last divergence check.
    /// </summary>
    private NodeState AfterRemote(NodeView view)
    {
        var remote = view.Remote();
        if (remote?.ConnUrl == Remote?.ConnUrl)
        {
            var hasPrimary = view.LeaderIsRunningPrimary() || view.IsPrimary();
            return FormerRemote is not null && hasPrimary ? this with { FormerRemote = null } : this;
        }

        var isDoubtful =
            view.Directory() is not null
            && (remote is not null || Lineage.State is RewindState.Needed or RewindState.Failed);
        return this with
        {
            Remote = remote,
            FormerRemote = remote is null && Remote is { HasAddress: true } && !view.IsPrimary() ? Remote : null,
            Lineage = isDoubtful ? Lineage.InDoubt() : Lineage,
        };
    }

    private NodeState AfterPause(NodeView view)
    {
        if (view.Paused() == WasPaused)
        {
            return this;
        }

        var state = this with { WasPaused = view.Paused() };
        if (view.Paused())
        {
            return state;
        }

        if (!view.MayBeWritable())
        {
            return state with { Lineage = Lineage.InDoubt() };
        }

        if (view.HasLease() && view.At < Leadership.Authority.FenceAt)
        {
            return state;
        }

        return state with
        {
            Leadership = Leadership.MayTry(view.At, view.Settings.RetryTimeout),
        };
    }

    private NodeState AfterPicture(NodeView view)
    {
        if (view.Dcs is not DcsReading.Answered { Cluster: var cluster, AsOf: var asOf })
        {
            return this;
        }

        var state = this with
        {
            Store = cluster.HasValidInitialize || view.HasLease() ? Store.Joined() : Store,
            Failsafe = Failsafe.Looked(
                cluster,
                view.Self,
                view.Settings.Failsafe,
                asOf,
                isGivenAway: Store.IsGivenAway(cluster)
            ),
        };
        if (cluster.Leader is null)
        {
            var store = state.Store.NobodyLeads(cluster, view.Self, view.At, view.Settings.Ttl);
            return state with { Store = store, Peers = store.Loss == Store.Loss ? Peers : Peers.Anew() };
        }

        state = state with { Store = state.Store.SomebodyLeads(cluster, view.At), Peers = Peers.SomebodyLeads() };
        var (published, own) = (cluster.LeaderMember?.Timeline ?? Timeline.Unknown, view.Timeline());
        var canCompare = published.IsKnown && (own.IsKnown || IsLongInStarting(view));
        if (cluster.LeaderName == view.Self || !canCompare)
        {
            return state;
        }

        var isPrimary = cluster.LeaderMember is { IsPrimaryByRole: true };
        return state with { Lineage = Lineage.Beside(cluster.LeaderName, published, own, isPrimary) };
    }

    /// <summary>
    /// A standby that does not accept connections after this time may be waiting for WAL that its leader never had. The
    /// divergence check reads only its control file, so it does no harm if the standby just has a lot of WAL to replay.
    /// </summary>
    private static bool IsLongInStarting(NodeView view) =>
        view.IsStartingStandby()
        && view.State.Server.StartingSince is { } since
        && view.At >= since + view.Settings.LoopWait + view.Settings.RetryTimeout;

    /// <summary>
    /// Removes the write authority if the guard has fired, or if the server is not writable and the authority is no
    /// longer valid.
    /// </summary>
    private NodeState AfterLoss(NodeView view)
    {
        // The guard has killed the server, regardless of what the DCS shows. Its last WAL may not have been replicated.
        var state = view.Guard.Fired ? WithoutRight() with { Lineage = Lineage.InDoubtUnlessKnown() } : this;
        if (view.MayBeWritable())
        {
            return state;
        }

        var isLost = state.Leadership.Authority switch
        {
            NodeAuthority.Lease lease => lease.HasRunOut(view.At) || view.LeaderIsAnother() || view.Unlocked(),
            NodeAuthority.Provisional or NodeAuthority.Consent => true, // Both apply only to a running primary.
            _ => false,
        };
        return isLost ? state.WithoutRight() : state;
    }

    private NodeState WithoutRight() =>
        this with
        {
            Leadership = Leadership.Lost(),
            Promotion = Promotion.Came(PromotionStep.Untried),
        };
}
