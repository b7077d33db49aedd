using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Core.Node;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Requests;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Shared.Nodes;

/// <summary>
/// Builds a <see cref="NodeView"/>, the input of the decision rules, for tests. The starting point is a healthy cluster
/// with the leader <c>a</c> and the replicas <c>b</c> and <c>c</c>. Each method changes one aspect.
/// </summary>
internal sealed class Given
{
    public const string SystemId = "7710413840860529352";
    public static readonly Instant Now = new(TimeSpan.FromHours(1).Ticks);
    public static readonly DateTimeOffset Today = new(2026, 11, 21, 3, 0, 0, TimeSpan.Zero);
    public static readonly Lsn DefaultLsn = new(0x5000000);
    public static readonly ServerAddress PrimaryAddress = new(new("a"), "postgres://10.0.0.1:5432/a");

    private NodeView _view;

    private Given(NodeView view) => _view = view;

    public static implicit operator NodeView(Given given) => given._view;

    public NodeView Build() => _view;

    public static Given From(NodeView view) => new(view);

    /// <summary>Returns an independent builder for the same view.</summary>
    public Given Copy() => new(_view);

    /// <summary>Creates a switchover in which the old primary has already shut down.</summary>
    public static Switchover StoppedSwitchover(
        NodeName candidate,
        Lsn finalLsn,
        Timeline timeline,
        Instant shutDownAt,
        bool released,
        bool forShutdown,
        ImmutableArray<NodeName> streamingMembers
    ) =>
        new Switchover(candidate, forShutdown)
            .WithStep(released ? SwitchoverStep.Released : SwitchoverStep.Confirming)
            .WithShutdown(shutDownAt, finalLsn, timeline)
            .WithStreamingMembers(streamingMembers);

    /// <summary>Starts with a primary that holds the lock and has just renewed its lease.</summary>
    public static Given Primary(string self = "a") =>
        new Given(CreateBaseView(self)).Running(inRecovery: false).WithLease(TimeSpan.Zero).WithLeader(self);

    /// <summary>Starts with a replica that streams from the leader <c>a</c>.</summary>
    public static Given Replica(string self = "b") =>
        new Given(CreateBaseView(self)).Running(inRecovery: true).WithLeader("a");

    /// <summary>Starts with a stopped server in a cluster whose leader is <c>a</c>.</summary>
    public static Given Stopped(string self = "b") => new(CreateBaseView(self));

    public static Given EmptyDirectory(string self = "b") =>
        new Given(CreateBaseView(self)).WithDirectory(new DataDirectory.Empty());

    public Given With(Func<NodeView, NodeView> change)
    {
        _view = change(_view);
        return this;
    }

    public Given WithState(Func<NodeState, NodeState> change) => With(view => view with { State = change(view.State) });

    public Given WithoutWatchdog() =>
        WithGuard(g => g with { WatchdogProblem = "/dev/watchdog: No such file or directory" });

    public Given WithGuard(Func<GuardReading, GuardReading> change) =>
        With(view => view with { Guard = change(view.Guard) });

    public Given WithSettings(Func<HaSettings, HaSettings> change) =>
        With(view => view with { Settings = change(view.Settings) });

    public Given Paused() =>
        WithSettings(s => s with { Pause = true }).WithState(s => s.With(new() { WasPaused = true }));

    public Given WithCluster(Func<ClusterState, ClusterState> change) =>
        With(view => view with { Dcs = new DcsReading.Available(change(view.Cluster!), view.At) });

    public Given WithDcsUnavailable() =>
        With(view => view with { Dcs = new DcsReading.Unavailable(DcsFailure.TimedOut) });

    public Given WithoutOldPrimary() =>
        WithCluster(c => c with { Members = [.. c.Members.Where(m => m.Role != PostgresRole.Primary)] });

    public Given WithLeader(string leader) =>
        WithCluster(c =>
                c with
                {
                    Leader = new(new(leader), new(10), LeaseId.FromNumber(77), new(10)),
                    VanishedLock = null,
                }
            )
            .WithStoppedPrimaries(except: leader);

    /// <summary>Removes the leader key as a release does.</summary>
    public Given WithoutLeader() => WithVanishedLock(LockEndCause.Released);

    /// <summary>Removes the leader key, and sets the cause that the DCS backend reports.</summary>
    public Given WithVanishedLock(LockEndCause cause, bool isLeaseAlive = false) =>
        WithCluster(c =>
                c with
                {
                    Leader = null,
                    VanishedLock = c.Leader is { } key ? new(key, cause, isLeaseAlive) : c.VanishedLock,
                }
            )
            .WithStoppedPrimaries(except: "");

    /// <summary>Adds a response with the default LSN for every other member that has none yet.</summary>
    public Given WithAllPeersPolled()
    {
        var others = _view.Cluster!.Members.Select(member => member.Name).Where(name => name != _view.Self);
        foreach (var name in others.Except(_view.State.Peers.Readings.Keys))
        {
            WithPeer(name.Value, DefaultLsn.Value);
        }

        return this;
    }

    /// <summary>
    /// Publishes the member <c>a</c> as a running primary, regardless of which member holds the lock.
    /// </summary>
    public Given WithOldPrimaryRunning() =>
        WithCluster(c => c with { Members = c.Members.SetItem(0, CreateMember("a", PostgresRole.Primary)) });

    public Given WithLockOrigin(LockOrigin origin) => WithState(s => s.With(new() { Origin = origin }));

    private Given WithStoppedPrimaries(string except) =>
        WithCluster(c =>
            c with
            {
                Members =
                [
                    .. c.Members.Select(m =>
                        m.HasPrimaryRole && m.Name.Value != except ? m with { State = PostgresState.Stopped } : m
                    ),
                ],
            }
        );

    public Given WithDirectory(DataDirectory directory) =>
        With(view => view with { Postgres = view.Postgres with { Directory = directory } });

    public Given Running(bool inRecovery, ulong position = 0x5000000) =>
        With(view =>
            view with
            {
                Postgres = view.Postgres with
                {
                    Process = new ServerProcess.Running(4711, view.At - TimeSpan.FromHours(1)),
                    Directory = ((DataDirectory.Initialized)view.Postgres.Directory) with
                    {
                        State = inRecovery ? ControlState.InArchiveRecovery : ControlState.InProduction,
                        HasStandbySignal = inRecovery,
                    },
                    Sql = new SqlReading.Answered
                    {
                        QueriedAt = view.At,
                        InRecovery = inRecovery,
                        Timeline = new(1),
                        Flushed = inRecovery ? default : new(position),
                        Received = inRecovery ? new(position) : default,
                        Replayed = inRecovery ? new(position) : default,
                        ReplicationState = inRecovery ? ReplicationState.Streaming : ReplicationState.None,
                    },
                },
                State = view.State.With(
                    new() { HasResponded = true, LocalRole = inRecovery ? LocalRole.Replica : LocalRole.Primary }
                ),
            }
        );

    /// <summary>Pauses replay. This has no effect on a server that does not respond.</summary>
    public Given ReplayPaused(bool paused = true) =>
        With(view =>
            view.Postgres.Sql is SqlReading.Answered sql
                ? view with
                {
                    Postgres = view.Postgres with { Sql = sql with { ReplayPaused = paused } },
                }
                : view
        );

    public Given NotResponding() =>
        With(view =>
            view with
            {
                Postgres = view.Postgres with { Sql = new SqlReading.Unknown("no response in time") },
            }
        );

    /// <summary>Adds a fault that the write probe has found in each of the last rounds.</summary>
    public Given WithWriteFault(WriteFault fault, int seconds = 30)
    {
        var result = fault is WriteFault.NoResponse or WriteFault.WalStalled
            ? new WriteProbeResult(WriteFault.None, fault)
            : new WriteProbeResult(fault, WriteFault.None);
        return WithState(state =>
            Enumerable.Repeat(new WritesProbed(result), seconds).Aggregate(state, (s, probed) => s.Apply(probed))
        );
    }

    /// <summary>Marks the server as killed, with processes that cannot exit.</summary>
    public Given Killed() =>
        NotResponding().With(view => view with { Postgres = view.Postgres with { IsKilled = true } });

    public Given StartingUp() =>
        With(view => view with { Postgres = view.Postgres with { Sql = new SqlReading.Rejecting(view.At) } });

    /// <summary>Adds a 30-second lease whose last renewal was sent <paramref name="sentAgo"/> before now.</summary>
    public Given WithLease(TimeSpan sentAgo) =>
        With(view =>
            view with
            {
                State = view.State.With(
                    new()
                    {
                        Authority = new WriteAuthority.Lease(
                            LeaseTimes.From(view.At - sentAgo, TimeSpan.FromSeconds(30))
                        ),
                        RenewAt = view.At - sentAgo + TimeSpan.FromSeconds(10),
                        Origin = LockOrigin.Incumbent,
                    }
                ),
            }
        );

    /// <summary>Adds a timeline ID that this node has reserved in the DCS.</summary>
    public Given WithReservedTimeline(uint number = 2) =>
        WithCluster(c => c with { Timelines = c.Timelines with { Highest = new(number) } })
            .WithState(s => s.With(new() { ReservedTimeline = new(number) }));

    /// <summary>
    /// Adds write authority from failsafe promises. The promises are valid for 30 seconds and were requested
    /// <paramref name="sentAgo"/> before now.
    /// </summary>
    public Given WithFailsafeAuthority(TimeSpan sentAgo) =>
        WithAuthority(
            new WriteAuthority.FailsafePromises(LeaseTimes.From(_view.At - sentAgo, TimeSpan.FromSeconds(30)))
        );

    /// <summary>Turns on <c>failsafe_mode</c> with the given members in <c>/failsafe</c>.</summary>
    public Given WithFailsafeMode(params string[] listed)
    {
        var members = listed.ToImmutableSortedDictionary(
            name => name,
            name => $"http://{name}:8008/patroni",
            StringComparer.Ordinal
        );
        return WithSettings(s => s with { Failsafe = true })
            .WithState(s => s.With(new() { FailsafeMembers = members }))
            .WithCluster(c => c with { Failsafe = members });
    }

    /// <summary>
    /// Adds a failsafe promise that this node has made to the leader <c>a</c>. The promise expires after
    /// <paramref name="remaining"/>.
    /// </summary>
    public Given WithFailsafePromise(TimeSpan remaining) =>
        WithState(s => s.With(new() { Promise = new(new("a"), Now - TimeSpan.FromSeconds(1), Now + remaining) }));

    public Given WithAuthority(WriteAuthority authority) => WithState(m => m.With(new() { Authority = authority }));

    /// <summary>Turns the cluster into a standby cluster.</summary>
    public Given InStandbyCluster(string address = "10.9.9.9:5432") =>
        WithSettings(s => s with { Standby = new(address, Slot: null) })
            .WithCluster(c =>
                c with
                {
                    Members =
                    [
                        .. c.Members.Select(m =>
                            m.Name == c.LeaderName ? m with { Role = PostgresRole.StandbyLeader } : m
                        ),
                    ],
                }
            );

    /// <summary>Configures a <c>pre_promote</c> script.</summary>
    public Given WithPrePromoteScript() =>
        WithSettings(s => s with { Commands = OperatorCommands.Read(new JsonObject { ["pre_promote"] = "ask" }) });

    /// <summary>Turns on synchronous replication and writes <c>/sync</c> with the leader <c>a</c>.</summary>
    /// <param name="quorum">
    /// The quorum in <c>/sync</c>. Zero selects the mode <c>on</c>, and any other value the mode <c>quorum</c>.
    /// </param>
    /// <param name="standbys">The synchronous standbys.</param>
    public Given WithSyncStandbys(int quorum, params string[] standbys) =>
        WithSettings(s =>
                s with
                {
                    Sync = new(
                        quorum > 0 ? SyncMode.Quorum : SyncMode.On,
                        IsStrict: false,
                        NodeCount: 1,
                        MaximumLag: null
                    ),
                }
            )
            .WithCluster(c => c with { Sync = new(new("a"), quorum, [.. standbys], new(98)) });

    public Given WithTags(Func<Tags, Tags> change) => WithSettings(s => s with { Tags = change(s.Tags) });

    public Given WithFailoverRequest(string leader, string candidate) =>
        WithCluster(c => c with { Failover = new(new(leader), new(candidate), null, new(99)) });

    /// <summary>Starts the wait after a boot, under an etcd with this cluster ID and one voter.</summary>
    public Given AfterBoot(ulong dcsId = 7) =>
        WithCluster(c => c with { Mark = new(dcsId, c.Mark.Version, DcsVoters.From([1], term: 2)) })
            .WithState(s => s.Apply(new BootWaitStarted()));

    /// <summary>Adds the response of a peer that has just been polled.</summary>
    public Given WithPeer(
        string peer,
        ulong position,
        bool inRecovery = true,
        Func<Tags, Tags>? tags = null,
        uint timeline = 1,
        bool paused = false,
        Func<PeerResponse.Answered, PeerResponse.Answered>? change = null
    )
    {
        var response = new PeerResponse.Answered(
            inRecovery,
            new(position),
            new(timeline),
            tags is null ? Tags.None : tags(Tags.None),
            false,
            PostgresState.Running
        )
        {
            ReplayPaused = paused,
        };
        return WithPeer(peer, change?.Invoke(response) ?? response);
    }

    public Given WithUnreachablePeer(string peer, PeerFailure failure = PeerFailure.TimedOut) =>
        WithPeer(peer, new PeerResponse.Unreachable(failure)).WithPeerServer(peer, RemoteServerState.Unreachable);

    public Given WithPeerServer(string peer, RemoteServerState state) =>
        WithState(s => s.Apply(new PeerServerPolled(new(peer), Now, state)));

    public Given WithLeaderLost(LockEndCause cause = LockEndCause.Expired, bool early = false, string leader = "a") =>
        WithoutLeader()
            .WithState(s =>
                s.With(new() { Loss = new(Now, new(leader), cause, early ? Now + _view.Settings.Ttl : null) })
            );

    public Given WithJob(JobSpec spec, bool awaitsPermission = false) =>
        With(view => view with { Job = new(1, spec, view.At, JobPhase.Other, awaitsPermission, false) });

    public Given WithRestRequest(OperatorRequest request) =>
        With(view => view with { Requests = [new RequestView(1, request, view.At, false)] });

    private Given WithPeer(string peer, PeerResponse response) =>
        WithState(m => StateAfter.PeerResponse(m, new(new(peer), Now, response)));

    private static NodeView CreateBaseView(string self)
    {
        var cluster = new ClusterState
        {
            Initialize = SystemId,
            Config = new("""{"ttl":30}""", new(1)),
            Members =
            [
                CreateMember("a", PostgresRole.Primary),
                CreateMember("b", PostgresRole.Replica),
                CreateMember("c", PostgresRole.Replica),
            ],
            Status = ClusterStatus.Empty with { Optime = DefaultLsn },
            Leader = new(new("a"), new(10), LeaseId.FromNumber(77), new(10)),
        };
        var directory = new DataDirectory.Initialized(
            SystemId,
            ControlState.ShutDownInRecovery,
            new(new(1), DefaultLsn),
            HasStandbySignal: true,
            HasBackupLabel: false,
            IsUnfinished: false
        )
        {
            WalEnd = new(new(1), DefaultLsn),
        };
        return new(
            new(self),
            Now,
            new DcsReading.Available(cluster, Now),
            new PostgresReading(directory, new ServerProcess.None(), new SqlReading.Unknown("not running"), 150018),
            HaSettings.Default with
            {
                CanBootstrap = true,
            },
            new NodeState().With(
                new()
                {
                    RenewAt = self == "a" ? Instant.Never : default,
                    LastWithLeader = cluster,

                    AppliedReloadCount = 0,
                }
            ),
            Job: null,
            Requests: [],
            RandomNumber: 0
        )
        {
            Utc = Today,
        };
    }

    /// <summary>Sets the replication slots of the local server.</summary>
    public Given WithSlots(params IEnumerable<SlotReading> present) =>
        With(view =>
            view with
            {
                Postgres = view.Postgres with
                {
                    Sql = (SqlReading.Answered)view.Postgres.Sql with { Slots = [.. present] },
                },
            }
        );

    /// <summary>Lists the slots in the node record, as those that the agent manages or has managed.</summary>
    public Given WithOwnSlots(params PermanentSlot[] slots) =>
        WithState(state => state.With(new() { Record = state.Data.Record with { OwnSlots = [.. slots] } }));

    /// <summary>Puts the leader a and c into the site east, and b into west.</summary>
    public static Given WithSites(Given given) =>
        given.WithCluster(cluster =>
            cluster with
            {
                Members =
                [
                    .. cluster.Members.Select(member =>
                        member with
                        {
                            Site = member.Name.Value == "b" ? "west" : "east",
                        }
                    ),
                ],
                Status = cluster.Status with { CurrentSite = "east" },
            }
        );

    public static Member CreateMember(string name, PostgresRole role) =>
        new()
        {
            Name = new(name),
            ConnUrl = $"postgres://10.0.0.1:5432/{name}",
            ApiUrl = $"http://{name}:8008/patroni",
            State = PostgresState.Running,
            Role = role,
            Timeline = new(1),
            Position = DefaultLsn,
        };
}
