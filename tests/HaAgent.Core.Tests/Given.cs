using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Tests;

/// <summary>
/// Builds a <see cref="NodeView"/> for tests. It starts from a healthy cluster with the leader a and the replicas b and
/// c, and each method changes one aspect.
/// </summary>
/// <remarks>The builder is mutable. Use <see cref="Copy"/> to derive several views from one.</remarks>
internal sealed class Given
{
    public const string SystemId = "7710413840860529352";
    public static readonly Instant Now = new(TimeSpan.FromHours(1).Ticks);
    public static readonly DateTimeOffset Today = new(2026, 11, 21, 3, 0, 0, TimeSpan.Zero);
    public static readonly Lsn Here = new(0x5000000);

    private NodeView _view;

    private Given(NodeView view) => _view = view;

    public static implicit operator NodeView(Given given) => given._view;

    public NodeView Build() => _view;

    public static Given Of(NodeView view) => new(view);

    /// <summary>Returns an independent builder for the same view.</summary>
    public Given Copy() => new(_view);

    /// <summary>Creates a switchover whose primary has shut down.</summary>
    public static Switchover Down(
        NodeName candidate,
        Lsn final,
        Timeline timeline,
        Instant downAt,
        bool released,
        bool forShutdown,
        ImmutableArray<NodeName> streamed
    ) =>
        new Switchover(candidate, forShutdown)
            .At(released ? SwitchoverStep.Released : SwitchoverStep.Confirming)
            .DownAt(downAt, final, timeline)
            .StreamedTo(streamed);

    /// <summary>Starts with a primary that holds the lock and has just renewed its lease.</summary>
    public static Given Primary(string self = "a") =>
        new Given(Base(self)).Running(inRecovery: false).WithLease(TimeSpan.Zero).LeadBy(self);

    /// <summary>Starts with a replica that streams from the leader a.</summary>
    public static Given Replica(string self = "b") => new Given(Base(self)).Running(inRecovery: true).LeadBy("a");

    /// <summary>Starts with a stopped server in a cluster that a leads.</summary>
    public static Given Stopped(string self = "b") => new(Base(self));

    public static Given EmptyDirectory(string self = "b") => new Given(Base(self)).Directory(new DataDirectory.Empty());

    public Given With(Func<NodeView, NodeView> change)
    {
        _view = change(_view);
        return this;
    }

    public Given State(Func<NodeState, NodeState> change) => With(view => view with { State = change(view.State) });

    public Given WithoutWatchdog() =>
        Guard(g => g with { WatchdogProblem = "/dev/watchdog: No such file or directory" });

    public Given Guard(Func<GuardReading, GuardReading> change) =>
        With(view => view with { Guard = change(view.Guard) });

    public Given Settings(Func<HaSettings, HaSettings> change) =>
        With(view => view with { Settings = change(view.Settings) });

    public Given Paused() => Settings(s => s with { Pause = true }).State(s => s.With(new() { WasPaused = true }));

    public Given Store(Func<ClusterState, ClusterState> change) =>
        With(view => view with { Dcs = new DcsReading.Answered(change(view.Cluster!), view.At) });

    public Given StoreSilent() => With(view => view with { Dcs = new DcsReading.Silent(DcsFailure.TimedOut) });

    public Given OldPrimaryGone() => Store(c => c with { Members = [.. c.Members.Where(m => m.Role != "primary")] });

    public Given LeadBy(string leader) =>
        Store(c => c with { Leader = new(new(leader), new(10), 77, 10) }).WithStoppedPrimaries(except: leader);

    public Given NobodyLeads() => Store(c => c with { Leader = null }).WithStoppedPrimaries(except: "");

    /// <summary>Adds a response with the default LSN for every other member that has none yet.</summary>
    public Given Polled()
    {
        var others = _view.Cluster!.Members.Select(member => member.Name).Where(name => name != _view.Self);
        foreach (var name in others.Except(_view.State.Peers.Answers.Keys))
        {
            Says(name.Value, Here.Value);
        }

        return this;
    }

    /// <summary>Makes the member key of a show a running primary, regardless of who holds the lock.</summary>
    public Given OldPrimaryRuns() => Store(c => c with { Members = c.Members.SetItem(0, Member("a", "primary")) });

    public Given ObtainedBy(LockOrigin origin) => State(s => s.With(new() { Origin = origin }));

    private Given WithStoppedPrimaries(string except) =>
        Store(c =>
            c with
            {
                Members =
                [
                    .. c.Members.Select(m =>
                        m.IsPrimaryByRole && m.Name.Value != except ? m with { State = "stopped" } : m
                    ),
                ],
            }
        );

    public Given Directory(DataDirectory directory) =>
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
                        AskedAt = view.At,
                        InRecovery = inRecovery,
                        Timeline = new(1),
                        Flushed = inRecovery ? default : new(position),
                        Received = inRecovery ? new(position) : default,
                        Replayed = inRecovery ? new(position) : default,
                        ReplicationState = inRecovery ? "streaming" : null,
                    },
                },
                State = view.State.With(
                    new() { RoleEstablished = true, LocalRole = inRecovery ? LocalRole.Replica : LocalRole.Primary }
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

    public Given NotAnswering() =>
        With(view => view with { Postgres = view.Postgres with { Sql = new SqlReading.Unknown("no answer in time") } });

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
                        Authority = new NodeAuthority.Lease(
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
        Store(c => c with { Timelines = c.Timelines with { Highest = new(number) } })
            .State(s => s.With(new() { ReservedTimeline = new(number) }));

    /// <summary>
    /// Adds failsafe acknowledgements for 30 seconds that were requested <paramref name="sentAgo"/> before now.
    /// </summary>
    public Given WithConsent(TimeSpan sentAgo) =>
        WithAuthority(new NodeAuthority.Consent(LeaseTimes.From(_view.At - sentAgo, TimeSpan.FromSeconds(30))));

    /// <summary>Turns on <c>failsafe_mode</c> with the given members in <c>/failsafe</c>.</summary>
    public Given Failsafe(params string[] listed)
    {
        var members = listed.ToImmutableSortedDictionary(
            name => name,
            name => $"http://{name}:8008/patroni",
            StringComparer.Ordinal
        );
        return Settings(s => s with { Failsafe = true })
            .State(s => s.With(new() { Listed = members }))
            .Store(c => c with { Failsafe = members });
    }

    /// <summary>Adds a failsafe promise to the leader a that is valid for another <paramref name="left"/>.</summary>
    public Given HavingPromised(TimeSpan left) =>
        State(s => s.With(new() { Promise = new(new("a"), Now - TimeSpan.FromSeconds(1), Now + left) }));

    public Given WithAuthority(NodeAuthority authority) => State(m => m.With(new() { Authority = authority }));

    /// <summary>Turns the cluster into a standby cluster.</summary>
    public Given OfStandbyCluster(string address = "10.9.9.9:5432") =>
        Settings(s => s with { Standby = new(address, Slot: null) })
            .Store(c =>
                c with
                {
                    Members =
                    [
                        .. c.Members.Select(m => m.Name == c.LeaderName ? m with { Role = "standby_leader" } : m),
                    ],
                }
            );

    /// <summary>Configures a <c>pre_promote</c> script.</summary>
    public Given AskingBeforeAPromotion() =>
        Settings(s =>
            s with
            {
                Commands = OperatorCommands.Read(new JsonObject { ["pre_promote"] = "ask" }, null, []),
            }
        );

    /// <summary>Turns on synchronous replication and writes <c>/sync</c> with the leader a.</summary>
    /// <param name="quorum">
    /// The quorum in <c>/sync</c>. Zero selects the mode <c>on</c>, and any other value the mode <c>quorum</c>.
    /// </param>
    /// <param name="standbys">The synchronous standbys.</param>
    public Given Synchronous(int quorum, params string[] standbys) =>
        Settings(s =>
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
            .Store(c => c with { Sync = new(new("a"), quorum, [.. standbys], new(98)) });

    public Given Tags(Func<Tags, Tags> change) => Settings(s => s with { Tags = change(s.Tags) });

    public Given Requested(string leader, string candidate) =>
        Store(c => c with { Failover = new(new(leader), new(candidate), null, new(99)) });

    /// <summary>Adds the response of a peer that has just been polled.</summary>
    public Given Says(
        string peer,
        ulong position,
        bool inRecovery = true,
        Func<Tags, Tags>? tags = null,
        uint timeline = 1,
        bool paused = false,
        Func<PeerAnswer.Answered, PeerAnswer.Answered>? change = null
    )
    {
        var answer = new PeerAnswer.Answered(
            inRecovery,
            new(position),
            new(timeline),
            tags is null ? Core.Settings.Tags.None : tags(Core.Settings.Tags.None),
            false,
            "running",
            inRecovery ? "replica" : "primary"
        )
        {
            ReplayPaused = paused,
        };
        return Says(peer, change?.Invoke(answer) ?? answer);
    }

    public Given SaysNothing(string peer, PeerSilence why = PeerSilence.TimedOut) =>
        Says(peer, new PeerAnswer.Unreachable(why));

    public Given Loss(bool? byExpiry = true, bool early = false, string leader = "a") =>
        NobodyLeads().State(s => s.With(new() { Loss = new(Now, new(leader), byExpiry, early) }));

    public Given Job(JobSpec spec, PermitKind? permit = null) =>
        With(view => view with { Job = new(1, spec, view.At, "", permit, false) });

    public Given Asked(OperatorRequest request) =>
        With(view => view with { Requests = [new RequestView(1, request, view.At, false)] });

    private Given Says(string peer, PeerAnswer answer) => State(m => After.Answer(m, new(new(peer), Now, answer)));

    private static NodeView Base(string self)
    {
        var cluster = new ClusterState
        {
            Initialize = SystemId,
            Config = new("""{"ttl":30}""", new(1)),
            Members = [Member("a", "primary"), Member("b", "replica"), Member("c", "replica")],
            Status = ClusterStatus.Empty with { Optime = Here },
            Leader = new(new("a"), new(10), 77, 10),
        };
        var directory = new DataDirectory.Initialized(
            SystemId,
            ControlState.ShutDownInRecovery,
            new(new(1), Here),
            HasStandbySignal: true,
            HasBackupLabel: false,
            Unfinished: false
        )
        {
            WalEnd = new(new(1), Here),
        };
        return new(
            new(self),
            Now,
            new DcsReading.Answered(cluster, Now),
            new PostgresReading(directory, new ServerProcess.None(), new SqlReading.Unknown("not running"), 150018),
            HaSettings.Default with
            {
                MayBootstrap = true,
            },
            new NodeState().With(
                new()
                {
                    RenewAt = self == "a" ? Instant.Never : default,
                    LastLed = cluster,
                    LeaderSignAt = Now,
                    ReloadsTold = 0,
                }
            ),
            Job: null,
            Requests: [],
            Dice: 0
        )
        {
            Utc = Today,
        };
    }

    /// <summary>Sets the replication slots of the local server.</summary>
    public Given Slots(params IEnumerable<SlotReading> present) =>
        With(view =>
            view with
            {
                Postgres = view.Postgres with
                {
                    Sql = (SqlReading.Answered)view.Postgres.Sql with { Slots = [.. present] },
                },
            }
        );

    public static Member Member(string name, string role) =>
        new()
        {
            Name = new(name),
            ConnUrl = $"postgres://10.0.0.1:5432/{name}",
            ApiUrl = $"http://{name}:8008/patroni",
            State = "running",
            Role = role,
            Timeline = new(1),
            Position = Here,
        };
}
