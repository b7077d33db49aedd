using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using static HaAgent.Core.Tests.Decisions.Examples.Example;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>There is no data directory yet, or not one of this cluster.</summary>
internal static class Examples_of_the_data_directory
{
    private static readonly DataDirectory.Initialized Ours = new(
        Given.SystemId,
        ControlState.ShutDown,
        default,
        HasStandbySignal: true,
        HasBackupLabel: false,
        Unfinished: false
    );

    private static readonly DataDirectory Unreadable = new DataDirectory.Unreadable("Input/output error");
    private static readonly DataDirectory NoDatabase = new DataDirectory.Foreign("no global/pg_control");
    private static readonly DataDirectory OfAnotherCluster = Ours with { SystemIdentifier = "1234567890123456789" };
    private static readonly DataDirectory Unfinished = Ours with { Unfinished = true };

    public static readonly Example[] All =
    [
        Of<JobSpec.Stop>(
            ReasonId.BootstrapFailed,
            "The bootstrap of the cluster failed while its server runs: the server is stopped",
            Bootstrapping(Given.Primary(), BootstrapStep.Failed)
        ),
        Of<JobSpec.Discard>(
            ReasonId.BootstrapFailed,
            "The bootstrap of the cluster failed and left a data directory: it is cleared away",
            Bootstrapping(Given.Stopped(), BootstrapStep.Failed)
        ),
        Of<Decision.DeleteInitialize>(
            ReasonId.BootstrapFailed,
            "The bootstrap of the cluster failed and nothing is left of it here: the right to it is given back",
            Bootstrapping(Given.EmptyDirectory(), BootstrapStep.Failed)
        ),
        Of<Decision.Exit>(
            ReasonId.BootstrapFailed,
            "The bootstrap of the cluster failed and all is given back: the agent ends with an error",
            Bootstrapping(Given.EmptyDirectory(), BootstrapStep.Failed, initialize: null)
        ),
        Of<JobSpec.Bootstrap>(
            ReasonId.WonInitialize,
            "The right to bootstrap the cluster is won: the cluster is made",
            Bootstrapping(Given.EmptyDirectory(), BootstrapStep.Making)
        ),
        Of<Decision.Wait>(
            ReasonId.StoreSilent,
            "The new cluster runs and the store is silent: nothing can be recorded yet",
            Bootstrapping(Given.Primary(), BootstrapStep.Recording).StoreSilent()
        ),
        Of<Decision.Wait>(
            ReasonId.BootstrapStillStarting,
            "The new cluster's server does not answer yet",
            Bootstrapping(Given.Primary(), BootstrapStep.Recording).StartingUp()
        ),
        Of<Decision.WriteInitialize>(
            ReasonId.RecordBootstrap,
            "The new cluster runs and has no name in the store yet",
            Bootstrapping(Given.Primary(), BootstrapStep.Recording)
        ),
        Of<Decision.WriteConfig>(
            ReasonId.RecordBootstrap,
            "The new cluster is named and the store has no configuration yet",
            Bootstrapping(Given.Primary(), BootstrapStep.Recording, Given.SystemId)
        ),
        Of<Decision.Wait>(
            ReasonId.NoGuard,
            "The new cluster is recorded and this node's guard does not run yet: without one nobody leads",
            Bootstrapping(Given.Primary(), BootstrapStep.Recording, Given.SystemId)
                .Store(c => c with { Config = new("{}", new(1)) })
                .Guard(g => g with { MissingSince = Given.Now })
        ),
        Of<Decision.TakeLease>(
            ReasonId.FirstLeader,
            "The new cluster is recorded: this node becomes its first leader",
            Bootstrapping(Given.Primary(), BootstrapStep.Recording, Given.SystemId)
                .Store(c => c with { Config = new("{}", new(1)) })
        ),
        Of<Decision.Exit>(
            ReasonId.NameTaken,
            "The store answers late, and shows another agent with this node's name: this one ends and leaves its server as it is",
            Given
                .Primary("a")
                .WithAuthority(new NodeAuthority.Provisional(Given.Now + TimeSpan.FromSeconds(20)))
                .State(s => s.With(new() { NameIsTaken = true }))
        ),
        Of<Decision.Wait>(
            ReasonId.GuardFired,
            "The guard has fired and the store is silent: whose the key is must be known first",
            Given.Stopped().StoreSilent().Guard(g => g with { Fired = true, NothingRuns = true })
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.NoGuard,
            "This node won the key and cannot start a guard: another is to have it",
            Given
                .Replica("a")
                .WithLease(TimeSpan.Zero)
                .Guard(g => g with { MissingSince = Given.Now - TimeSpan.FromSeconds(20) })
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.WatchdogUnusable,
            "This node won the key, and the watchdog device that the operator requires cannot be used: another is to have it",
            Given.Replica("a").WithLease(TimeSpan.Zero).WithoutWatchdog()
        ),
        Of<Decision.Wait>(
            ReasonId.GuardStarting,
            "Nobody leads, but this node's guard is not up yet: it does not race",
            Given.Replica("b").NobodyLeads().Guard(g => g with { MissingSince = Given.Now })
        ),
        Of<Decision.Wait>(
            ReasonId.GuardStarting,
            "The leader's server is down, and its guard is just being replaced: it starts after that",
            Given.Stopped("a").WithLease(TimeSpan.Zero).Guard(g => g with { MissingSince = Given.Now })
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.DirectoryUnreadable,
            "The leader's server is down and its disk cannot be read: another is to take the key",
            Given.Stopped("a").Directory(Unreadable).WithLease(TimeSpan.Zero)
        ),
        Of<Decision.Wait>(
            ReasonId.DirectoryUnreadable,
            "A replica's server is down and its disk cannot be read: nothing is known, nothing is done", // S6
            Given.Stopped().Directory(Unreadable)
        ),
        Of<Decision.Fence>(
            ReasonId.DirectoryEmptyWhileLeading,
            "The data directory vanished under the running primary",
            Given.Primary().Directory(new DataDirectory.Empty())
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.DirectoryEmptyWhileLeading,
            "The leader's data directory is empty and its server down",
            Given.EmptyDirectory("a").WithLease(TimeSpan.Zero)
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.DirectoryReplacedWhileLeading,
            "The leader's server is down, and another data directory lies where the one was that it ran from",
            Given.Stopped("a").WithLease(TimeSpan.Zero).State(s => s.With(new() { DirectoryReplaced = true }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.DirectoryForeignWhileLeading,
            "The leader's server is down and what lies there is no database",
            Given.Stopped("a").Directory(NoDatabase).WithLease(TimeSpan.Zero)
        ),
        Of<Decision.Wait>(
            ReasonId.DirectoryForeign,
            "The data directory holds something that is no database: it is left alone", // S5
            Given.Stopped().Directory(NoDatabase)
        ),
        Of<JobSpec.Discard>(
            ReasonId.DirectoryUnfinished,
            "A copy of the cluster was broken off and its server never ran: it is cleared away",
            Given.Stopped().Directory(Unfinished)
        ),
        Of<Decision.Wait>(
            ReasonId.RepairBackOff,
            "Clearing away a broken-off copy failed a moment ago",
            Given.Stopped().Directory(Unfinished).State(s => s.With(new() { RepairFailedAt = Given.Now }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.DirectoryDamaged,
            "A rewind was broken off in the data directory of a node that holds the key",
            Given.Stopped("a").Directory(Ours with { Damaged = true }).WithLease(TimeSpan.Zero)
        ),
        Of<Decision.Wait>(
            ReasonId.DirectoryDamaged,
            "A rewind was broken off, and a new copy is not made unasked",
            Given.Stopped().Directory(Ours with { Damaged = true })
        ),
        Of<JobSpec.Stop>(
            ReasonId.DirectoryUnfinished,
            "A server runs from a copy that was never finished: it is stopped",
            Given.Replica().Directory(Unfinished)
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.SystemIdMismatchInPause,
            "Under pause the leader's directory turns out to be another cluster's: the key is given up",
            Given.Stopped("a").Directory(OfAnotherCluster).Paused()
        ),
        Of<Decision.Wait>(
            ReasonId.SystemIdMismatchInPause,
            "Under pause a replica's directory turns out to be another cluster's",
            Given.Stopped().Directory(OfAnotherCluster).Paused()
        ),
        Of<Decision.Exit>(
            ReasonId.SystemIdMismatch,
            "The data directory belongs to another cluster",
            Given.Stopped().Directory(OfAnotherCluster)
        ),
        Of<Decision.Exit>(
            ReasonId.RunningAsReplicaWithoutInitialize,
            "A replica meets a store that knows no cluster: only the primary may name it",
            Given.Replica().NobodyLeads().Store(c => c with { Initialize = null })
        ),
        Of<Decision.WriteInitialize>(
            ReasonId.RecordInitialize,
            "The store lost the cluster's name and this node leads",
            Given.Primary().Store(c => c with { Initialize = null })
        ),
        Of<Decision.WriteInitialize>(
            ReasonId.RecordInitialize,
            "A stopped node with data is the first to meet a store that knows no cluster: it names it",
            Given.Stopped().NobodyLeads().Store(c => c with { Initialize = null })
        ),
        Of<Decision.WriteConfig>(
            ReasonId.RestoreConfig,
            "The store lost the configuration and this node leads",
            Given.Primary().Store(c => c with { Config = null })
        ),
        Of<Decision.WriteConfig>(
            ReasonId.RestoreConfig,
            "The store lost the configuration under a pause, and nobody leads",
            Given
                .Replica()
                .NobodyLeads()
                .Paused()
                .State(s => s.With(new() { HasJoined = true, KnownToStoreSince = default(Instant) }))
                .Store(c => c with { Config = null })
        ),
        Of<Decision.WriteConfig>(
            ReasonId.RestoreConfig,
            "The store holds an empty configuration, and this node leads and knows a better one",
            Given
                .Primary()
                .Settings(s => s with { KnowsMoreThanPause = true })
                .Store(c => c with { Config = new("{ }", new(4)) })
        ),
        Of<Decision.Wait>(
            ReasonId.DirectoryEmptyInPause,
            "Under pause nothing is put into an empty data directory",
            Given.EmptyDirectory().Paused()
        ),
        Of<Decision.DeleteInitialize>(
            ReasonId.ClaimVoid,
            "This node's own bootstrap was broken off and cleared away: its claim is void",
            Given
                .EmptyDirectory()
                .NobodyLeads()
                .State(s => s.With(new() { DiscardedUnfinished = true }))
                .Store(c =>
                    c with
                    {
                        Initialize = "",
                        Members = [.. c.Members.Select(m => m with { State = "stopped" })],
                    }
                )
        ),
        Of<Decision.Wait>(
            ReasonId.MayBootstrap,
            "Nobody has bootstrapped the cluster, and this node is not published yet: a lost reply must show whose claim it is",
            Given.EmptyDirectory().NobodyLeads().Store(c => c with { Initialize = null, Members = [] })
        ),
        Of<Decision.CreateInitialize>(
            ReasonId.MayBootstrap,
            "Nobody has bootstrapped the cluster: this node claims the right to",
            Given
                .EmptyDirectory()
                .NobodyLeads()
                .Store(c =>
                    c with
                    {
                        Initialize = null,
                        Members = [.. c.Members.Select(m => m with { State = "stopped" })],
                    }
                )
        ),
        Of<Decision.Wait>(
            ReasonId.RepairBackOff,
            "The last copy of the leader failed a moment ago: the next waits a cycle",
            Given.EmptyDirectory().State(s => s.With(new() { RepairFailedAt = Given.Now }))
        ),
        Of<JobSpec.BaseBackup>(ReasonId.CloneFromLeader, "There is a leader: it is copied", Given.EmptyDirectory()),
        Of<JobSpec.BaseBackup>(
            ReasonId.CloneFromReplica,
            "There is a replica that offers itself for it: that one is copied",
            Given
                .EmptyDirectory()
                .Store(c =>
                    c with
                    {
                        Members =
                        [
                            Given.Member("a", "primary"),
                            Given.Member("c", "replica") with
                            {
                                Tags = Tags.None with { CloneFrom = true },
                            },
                        ],
                    }
                )
        ),
        Of<JobSpec.BaseBackup>(
            ReasonId.CloneWithoutLeader,
            "Nobody leads, and a configured method needs nobody: the copy comes from a backup",
            Given.EmptyDirectory().NobodyLeads().Settings(s => s with { CopiesWithoutLeader = true })
        ),
        Of<Decision.Wait>(
            ReasonId.WaitingForLeader,
            "Somebody else bootstraps the cluster",
            Given.EmptyDirectory().NobodyLeads().Store(c => c with { Initialize = "" })
        ),
        Of<Decision.Wait>(
            ReasonId.WaitingForLeader,
            "This node's own bootstrap was broken off, but another member runs already: the claim is that one's",
            Given
                .EmptyDirectory()
                .NobodyLeads()
                .State(s => s.With(new() { DiscardedUnfinished = true }))
                .Store(c => c with { Initialize = "" })
        ),
        Of<Decision.Wait>(
            ReasonId.WaitingForLeader,
            "The store knows no cluster, but another member runs: no second cluster is made beside it",
            Given.EmptyDirectory().NobodyLeads().Store(c => c with { Initialize = null })
        ),
        Of<Decision.Wait>(
            ReasonId.WaitingForLeader,
            "The store knows no cluster, but this node has seen its name there: no second one is made",
            Given
                .EmptyDirectory()
                .NobodyLeads()
                .State(s => s.With(new() { HasJoined = true }))
                .Store(c =>
                    c with
                    {
                        Initialize = null,
                        Members = [.. c.Members.Select(m => m with { State = "stopped" })],
                    }
                )
        ),
        Of<Decision.Wait>(
            ReasonId.WaitingForLeader,
            "There is no data directory and the store is silent: nobody knows whether there is a cluster", // S6
            Given.EmptyDirectory().StoreSilent()
        ),
    ];

    /// <summary>The store holds what the claim to the bootstrap left there, and no leader.</summary>
    private static Given Bootstrapping(Given given, BootstrapStep state, string? initialize = "") =>
        given
            .WithAuthority(new NodeAuthority.Bootstrap())
            .NobodyLeads()
            .Store(c => c with { Initialize = initialize, Config = null })
            .State(s => s.With(new() { Operation = new Bootstrap().At(state) }));
}
