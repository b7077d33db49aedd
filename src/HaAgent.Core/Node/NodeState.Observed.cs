using HaAgent.Core.Cluster;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Replication;
using HaAgent.Core.Server;

namespace HaAgent.Core.Node;

/// <content>What the readings of each turn add, before its decision.</content>
public sealed partial record NodeState
{
    /// <param name="v">With this state.</param>
    private NodeState AfterReadings(NodeView v)
    {
        var state = AfterDirectory(v).AfterServer(v).AfterWal(v).AfterStream(v).AfterStandbys(v).AfterMovement(v);
        state = state.AfterPause(v with { State = state }).AfterRemote(v);
        state = state.AfterDcsRollback(v with { State = state });
        state = state.AfterLockOrigin(v with { State = state });
        state = state.AfterData(v with { State = state });
        state = state.AfterPicture(v with { State = state }).AfterClaim(v.Cluster);
        state = state with
        {
            Store = state.Store.Seen(
                isKnown: v.Cluster?.Find(v.Self) is not null,
                Store.ShortTimes.After(v.Cluster, v.Settings, v.Self, v.At),
                v.At
            ),
        };
        state = state with
        {
            LeavingSince =
                v.Running()
                && (
                    (ShutdownRequested && !v.Settings.Pause)
                    || Operation is { IsAboutToStop: true }
                    || !WantedSlots.ToCopy(v).IsEmpty
                )
                    ? LeavingSince ?? v.At
                    : null,
        };
        return state.AfterLoss(v with { State = state });
    }

    /// <summary>A restarted agent looks at what it finds, once, before its first turn.</summary>
    /// <param name="deadline">Left by the last agent of this data directory; null: none.</param>
    private NodeState AfterAdoption(NodeView v, Instant? deadline)
    {
        if (!v.Running())
        {
            // What lies here may have been left behind since, or be the work of a rewind that was cut off.
            return this with
            {
                Server = Server.FoundStopped(),
                Lineage = v.Directory() is null ? Lineage.Settled() : Lineage.InDoubt(),
            };
        }

        // A deadline was left for a primary, or for one that was about to be: a promotion may be under way in a server that looks
        // like a standby, and takes effect without being told again.
        var state = this with
        {
            Server = Server.FoundRunning(mayBePromoting: deadline is not null && v.Postgres.InRecovery != false),
        };
        return (v with { State = state }).MayBeWritable()
            ? state with
            {
                Leadership = Leadership.NotKnown(until: deadline ?? v.At + v.Settings.RetryTimeout),
            }
            : state;
    }

    /// <summary>Is what lies there what the server ran from?</summary>
    private NodeState AfterDirectory(NodeView v)
    {
        var lineage = v.Directory() is { Damaged: true } && !v.Running() ? Lineage.Broken() : Lineage;
        var identity = v.Directory()?.Identity ?? default;
        if (v.Postgres.Process is ServerProcess.Running { Pid: var pid })
        {
            return this with { Server = Server.Runs(pid, identity), Lineage = lineage };
        }

        return identity.IsKnown && Server.Served.Directory.IsKnown && identity != Server.Served.Directory
            ? this with
            {
                Server = Server.Lost(identity, isOwnWork: IsMaking(v)),
                Lineage = lineage.InDoubt(),
            }
            : this with
            {
                Lineage = lineage,
            };
    }

    private static bool IsMaking(NodeView v) =>
        v.Job is { Spec: JobSpec.BaseBackup or JobSpec.Bootstrap or JobSpec.Discard };

    private NodeState AfterServer(NodeView v)
    {
        if (!v.Running())
        {
            return this with
            {
                Server = (v.Job is null ? Server.PrimaryEnded(v.At, shortLife: v.Settings.Ttl) : Server).WentDown(
                    v.Settings.Reloads
                ),
                Promotion = Promotion.NumberMayBeUsed(),
                UpkeepDone = UpkeepDone.CheckpointIs(CheckpointState.NotNeeded),

                // What lies here the next time was not made by this agent: it may be anybody's history.
                Lineage = v.Postgres.Directory is DataDirectory.Empty ? Lineage.InDoubt() : Lineage,
            };
        }

        if (v.IsShuttingDown())
        {
            return this; // what it answered before it was down does not say that it is up again
        }

        if (v.Sql() is not { } sql)
        {
            return v.IsStartingUp() ? this with { Server = Server.BeganToStart(v.At) } : this;
        }

        var state = this with { Server = Server.Answers(sql.InRecovery) };
        return sql.InRecovery ? state : state with { Promotion = PromotionState.None, Lineage = Lineage.Settled() };
    }

    private NodeState AfterWal(NodeView v) =>
        v.Sql() switch
        {
            { InRecovery: false, Timeline.IsKnown: true } sql => this with { Lineage = Lineage.Writes(sql.Timeline) },
            { ReplicationState: "streaming" } sql => this with
            {
                Lineage = Lineage.Streams(
                    v.LeaderIsRunningPrimary()
                    && sql.Timeline.IsKnown
                    && sql.Timeline == v.Cluster?.LeaderMember?.Timeline
                        ? (v.LeaderName(), sql.Timeline)
                        : null
                ),
            },
            null
                when !v.Running()
                    && v.Directory() is { HasStandbySignal: false, Unfinished: false, HasBackupLabel: false } directory
                    && directory.State is not (ControlState.ShutDownInRecovery or ControlState.InArchiveRecovery)
                // The control file speaks of the timeline before until the first checkpoint after a promotion.
                => this with
                {
                    Lineage = Lineage.Writes(Timeline.Max(Lineage.WroteOn, directory.Checkpoint.Timeline)),
                },
            _ => this,
        };

    /// <summary>
    /// Where a stopped standby's history ends is not known before it has replayed what it has: only then can it turn out to have
    /// left the leader's. Nor does one that streams from nobody know for sure which timeline it is on. So one that does not get to stream
    /// is looked at again, whatever it says of itself.
    /// </summary>
    private NodeState AfterStream(NodeView v)
    {
        var isStuck =
            v.Job is null
            && v.Sql() is { InRecovery: true } sql
            && (sql.ReplicationState != "streaming" || IsFedInVain(sql))
            && v.RunningPrimary() is not null
            && v.Upstream() is { } source
            && (source.Name == v.LeaderName() || source.Remote is not null);
        var offered =
            v.IsReplica() && v.LeaderIsAnother() && !v.Settings.Tags.NoStream && v.Cluster is { } cluster
                ? cluster.Status.Optime
                : Lsn.Unknown;
        return this with
        {
            Lineage = isStuck
                ? Lineage.GotStuck(
                    v.At,
                    v.Sql()?.Replayed ?? default,
                    patience: v.Settings.LoopWait + v.Settings.RetryTimeout
                )
                : Lineage.GotOn(),
            Starvation = Starvation.After(Starvation, v.At, v.Position(), offered),
        };
    }

    /// <summary>A remote primary publishes no timeline. So only arriving WAL tells that the server at its address is another one than at the last comparison.</summary>
    private NodeState AfterMovement(NodeView v)
    {
        var wal =
            v.Running() && !v.IsPrimary()
                ? WalMovement.After(Wal, v.Sql()?.AskedAt ?? v.At, v.Position(), v.Settings.LoopWait)
                : null;
        var followsRemote =
            v.Settings.Standby is not null
            && wal is { HasMoved: true }
            && wal != Wal
            && v.Sql() is { ReplicationState: "streaming" };
        var standstill = v.Sql() is { InRecovery: true } sql ? WalStandstill.After(Standstill, sql) : Standstill;
        return this with
        {
            Wal = wal,
            Standstill = v.Running() && !v.IsPrimary() ? standstill : null,
            Lineage = followsRemote ? Lineage.Reopened() : Lineage,
        };
    }

    /// <summary>It streams again, and replays nothing of it: PostgreSQL takes WAL of another timeline of the same number, and breaks off each time.</summary>
    private bool IsFedInVain(SqlReading.Answered sql) =>
        Lineage.NotStreamingSince is not null
        && !sql.ReplayPaused
        && sql.Replayed == Lineage.StandsAt
        && sql.Replayed < sql.LatestEnd;

    /// <summary>Who has what of this primary's commits.</summary>
    private NodeState AfterStandbys(NodeView v) =>
        v.Sql() switch
        {
            { } sql when v.Settings.Sync.IsOn => this with
            {
                Replication = WithDistrusted(Replication.Looked(sql), v, sql),
            },
            null when v.Running() => this,
            _ => this with { Replication = Replication.Forgotten() },
        };

    private StandbyProgress WithDistrusted(StandbyProgress progress, NodeView v, SqlReading.Answered sql)
    {
        if (sql.InRecovery)
        {
            return progress;
        }

        var members = ((v.Cluster ?? Store.Last)?.Members ?? []).RemoveAll(member => member.Name == v.Self);
        var names = members.Select(member => member.Name.Value).Concat(progress.InForce.Names);
        var distrusted = progress.Distrusted.After(sql, names, members, v.Settings);
        return progress.Distrusts(distrusted, v.Cluster?.Sync, v.Self);
    }

    /// <summary>A claim that takes the place of the own void one is another node's, and is left to it.</summary>
    private NodeState AfterClaim(ClusterState? cluster)
    {
        if (!DiscardedUnfinished || cluster is null)
        {
            return this;
        }

        return cluster.Initialize == "" && (VoidClaim == DcsVersion.Absent || VoidClaim == cluster.InitializeVersion)
            ? this with
            {
                VoidClaim = cluster.InitializeVersion,
            }
            : this with
            {
                DiscardedUnfinished = false,
            };
    }

    /// <summary>The cluster follows another one than before, or none any more: what was found out about its history says nothing of that.</summary>
    private NodeState AfterRemote(NodeView v)
    {
        var remote = v.Remote();
        if (remote?.ConnUrl == Remote?.ConnUrl)
        {
            return FormerRemote is not null && (v.LeaderIsRunningPrimary() || v.IsPrimary())
                ? this with
                {
                    FormerRemote = null,
                }
                : this;
        }

        var isDoubtful =
            v.Directory() is not null
            && (remote is not null || Lineage.State is RewindState.Needed or RewindState.Failed);
        return this with
        {
            Remote = remote,
            FormerRemote = remote is null && Remote is { HasAddress: true } && !v.IsPrimary() ? Remote : null,
            Lineage = isDoubtful ? Lineage.InDoubt() : Lineage,
        };
    }

    private NodeState AfterPause(NodeView v)
    {
        if (v.Paused() == WasPaused)
        {
            return this;
        }

        var state = this with { WasPaused = v.Paused() };
        if (v.Paused())
        {
            return state;
        }

        if (!v.MayBeWritable())
        {
            return state with { Lineage = Lineage.InDoubt() };
        }

        return v.HasLease() && v.At < Leadership.Authority.FenceAt
            ? state
            : state with
            {
                Leadership = Leadership.MayTry(v.At, v.Settings.RetryTimeout),
            };
    }

    private NodeState AfterPicture(NodeView v)
    {
        if (v.Dcs is not DcsReading.Answered { Cluster: var cluster, AsOf: var asOf })
        {
            return this;
        }

        var state = this with
        {
            Store = cluster.HasValidInitialize || v.HasLease() ? Store.Joined() : Store,
            Failsafe = Failsafe.Looked(
                cluster,
                v.Self,
                v.Settings.Failsafe,
                asOf,
                isGivenAway: Store.IsGivenAway(cluster)
            ),
        };
        if (cluster.Leader is null)
        {
            var store = state.Store.NobodyLeads(cluster, v.Self, v.At, v.Settings.Ttl);
            return state with { Store = store, Peers = store.Loss == Store.Loss ? Peers : Peers.Anew() };
        }

        state = state with { Store = state.Store.SomebodyLeads(cluster, v.At), Peers = Peers.SomebodyLeads() };
        var (published, own) = (cluster.LeaderMember?.Timeline ?? Timeline.Unknown, v.Timeline());
        return cluster.LeaderName == v.Self || !published.IsKnown || (!own.IsKnown && !IsLongInStarting(v))
            ? state
            : state with
            {
                Lineage = Lineage.Beside(
                    cluster.LeaderName,
                    published,
                    own,
                    isPrimary: cluster.LeaderMember is { IsPrimaryByRole: true }
                ),
            };
    }

    /// <summary>
    /// A standby that takes no connections after a while may be short of WAL that its leader never had. That is asked of its control
    /// file, and disturbs nothing if it only has much to replay.
    /// </summary>
    private static bool IsLongInStarting(NodeView v) =>
        v.IsStartingStandby()
        && v.State.Server.StartingSince is { } since
        && v.At >= since + v.Settings.LoopWait + v.Settings.RetryTimeout;

    /// <summary>Rights that the picture, the clock or the end of the server took away.</summary>
    private NodeState AfterLoss(NodeView v)
    {
        // Whatever the store says: the server it was said of has been ended (S1). Ended where it stood: what it wrote last may be nobody else's.
        var state = v.Guard.Fired ? WithoutRight() with { Lineage = Lineage.InDoubtUnlessKnown() } : this;
        if (v.MayBeWritable())
        {
            return state;
        }

        var isLost = state.Leadership.Authority switch
        {
            NodeAuthority.Lease lease => lease.HasRunOut(v.At) || v.LeaderIsAnother() || v.Unlocked(),
            NodeAuthority.Provisional or NodeAuthority.Consent => true, // it was said of a server that ran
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
