using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using static HaAgent.Core.Tests.Decisions.Examples.Example;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>Rule examples for the bootstrap, the preconditions, and an empty or unusable data directory.</summary>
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
            "The bootstrap has failed, and its server is running",
            Bootstrapping(Given.Primary(), BootstrapStep.Failed)
        ),
        Of<JobSpec.Discard>(
            ReasonId.BootstrapFailed,
            "The bootstrap has failed and left a data directory",
            Bootstrapping(Given.Stopped(), BootstrapStep.Failed)
        ),
        Of<Decision.DeleteInitialize>(
            ReasonId.BootstrapFailed,
            "The bootstrap has failed, and only the initialize key is left",
            Bootstrapping(Given.EmptyDirectory(), BootstrapStep.Failed)
        ),
        Of<Decision.Exit>(
            ReasonId.BootstrapFailed,
            "The bootstrap has failed, and everything has been cleaned up",
            Bootstrapping(Given.EmptyDirectory(), BootstrapStep.Failed, initialize: null)
        ),
        Of<JobSpec.Bootstrap>(
            ReasonId.WonInitialize,
            "This node has acquired the initialize key",
            Bootstrapping(Given.EmptyDirectory(), BootstrapStep.Making)
        ),
        Of<Decision.Wait>(
            ReasonId.StoreSilent,
            "The new cluster is running, and the DCS is unavailable",
            Bootstrapping(Given.Primary(), BootstrapStep.Recording).StoreSilent()
        ),
        Of<Decision.Wait>(
            ReasonId.BootstrapStillStarting,
            "The new cluster's server is still starting up",
            Bootstrapping(Given.Primary(), BootstrapStep.Recording).StartingUp()
        ),
        Of<Decision.WriteInitialize>(
            ReasonId.RecordBootstrap,
            "The new cluster is running, and its system identifier is not in the DCS",
            Bootstrapping(Given.Primary(), BootstrapStep.Recording)
        ),
        Of<Decision.WriteConfig>(
            ReasonId.RecordBootstrap,
            "The new cluster's configuration is not in the DCS",
            Bootstrapping(Given.Primary(), BootstrapStep.Recording, Given.SystemId)
        ),
        Of<Decision.Wait>(
            ReasonId.NoGuard,
            "The new cluster is registered, and the lease guard is not running yet",
            Bootstrapping(Given.Primary(), BootstrapStep.Recording, Given.SystemId)
                .Store(c => c with { Config = new("{}", new(1)) })
                .Guard(g => g with { MissingSince = Given.Now })
        ),
        Of<Decision.TakeLease>(
            ReasonId.FirstLeader,
            "The new cluster is registered",
            Bootstrapping(Given.Primary(), BootstrapStep.Recording, Given.SystemId)
                .Store(c => c with { Config = new("{}", new(1)) })
        ),
        Of<Decision.Exit>(
            ReasonId.NameTaken,
            "Another agent with this node's name is detected after startup",
            Given
                .Primary("a")
                .WithAuthority(new NodeAuthority.Provisional(Given.Now + TimeSpan.FromSeconds(20)))
                .State(s => s.With(new() { NameIsTaken = true }))
        ),
        Of<Decision.Wait>(
            ReasonId.GuardFired,
            "The lease guard has fired, and the DCS is unavailable",
            Given.Stopped().StoreSilent().Guard(g => g with { Fired = true, NothingRuns = true })
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.NoGuard,
            "This node has acquired the lock and cannot start a lease guard",
            Given
                .Replica("a")
                .WithLease(TimeSpan.Zero)
                .Guard(g => g with { MissingSince = Given.Now - TimeSpan.FromSeconds(20) })
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.WatchdogUnusable,
            "This node has acquired the lock, and the required watchdog device is unusable",
            Given.Replica("a").WithLease(TimeSpan.Zero).WithoutWatchdog()
        ),
        Of<Decision.Wait>(
            ReasonId.GuardStarting,
            "There is no leader, and this node's lease guard is still starting",
            Given.Replica("b").NobodyLeads().Guard(g => g with { MissingSince = Given.Now })
        ),
        Of<Decision.Wait>(
            ReasonId.GuardStarting,
            "The leader's server is stopped, and its lease guard is being restarted",
            Given.Stopped("a").WithLease(TimeSpan.Zero).Guard(g => g with { MissingSince = Given.Now })
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.DirectoryUnreadable,
            "The leader's server is stopped, and its disk is unreadable",
            Given.Stopped("a").Directory(Unreadable).WithLease(TimeSpan.Zero)
        ),
        Of<Decision.Wait>(
            ReasonId.DirectoryUnreadable,
            "A replica is stopped, and its disk is unreadable", // Invariant S6
            Given.Stopped().Directory(Unreadable)
        ),
        Of<Decision.Fence>(
            ReasonId.DirectoryEmptyWhileLeading,
            "The data directory of the running primary has disappeared",
            Given.Primary().Directory(new DataDirectory.Empty())
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.DirectoryEmptyWhileLeading,
            "The leader's server is stopped, and its data directory is empty",
            Given.EmptyDirectory("a").WithLease(TimeSpan.Zero)
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.DirectoryReplacedWhileLeading,
            "The leader's server is stopped, and its data directory has been replaced",
            Given.Stopped("a").WithLease(TimeSpan.Zero).State(s => s.With(new() { DirectoryReplaced = true }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.DirectoryForeignWhileLeading,
            "The leader's server is stopped, and its data directory holds no database",
            Given.Stopped("a").Directory(NoDatabase).WithLease(TimeSpan.Zero)
        ),
        Of<Decision.Wait>(
            ReasonId.DirectoryForeign,
            "A replica's data directory holds no database", // Invariant S5
            Given.Stopped().Directory(NoDatabase)
        ),
        Of<JobSpec.Discard>(
            ReasonId.DirectoryUnfinished,
            "The creation of the replica was interrupted",
            Given.Stopped().Directory(Unfinished)
        ),
        Of<Decision.Wait>(
            ReasonId.RepairBackOff,
            "Removing an incomplete data directory has just failed",
            Given.Stopped().Directory(Unfinished).State(s => s.With(new() { RepairFailedAt = Given.Now }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.DirectoryDamaged,
            "pg_rewind was interrupted on the lock holder",
            Given.Stopped("a").Directory(Ours with { Damaged = true }).WithLease(TimeSpan.Zero)
        ),
        Of<Decision.Wait>(
            ReasonId.DirectoryDamaged,
            "pg_rewind was interrupted, and the settings allow no removal of the data",
            Given.Stopped().Directory(Ours with { Damaged = true })
        ),
        Of<JobSpec.Stop>(
            ReasonId.DirectoryUnfinished,
            "A server is running from an incomplete data directory",
            Given.Replica().Directory(Unfinished)
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.SystemIdMismatchInPause,
            "During a pause, the leader's data directory belongs to another cluster",
            Given.Stopped("a").Directory(OfAnotherCluster).Paused()
        ),
        Of<Decision.Wait>(
            ReasonId.SystemIdMismatchInPause,
            "During a pause, a replica's data directory belongs to another cluster",
            Given.Stopped().Directory(OfAnotherCluster).Paused()
        ),
        Of<Decision.Exit>(
            ReasonId.SystemIdMismatch,
            "The data directory belongs to another cluster",
            Given.Stopped().Directory(OfAnotherCluster)
        ),
        Of<Decision.Exit>(
            ReasonId.RunningAsReplicaWithoutInitialize,
            "A running replica finds no cluster in the DCS",
            Given.Replica().NobodyLeads().Store(c => c with { Initialize = null })
        ),
        Of<Decision.WriteInitialize>(
            ReasonId.RecordInitialize,
            "The leader finds the initialize key missing",
            Given.Primary().Store(c => c with { Initialize = null })
        ),
        Of<Decision.WriteInitialize>(
            ReasonId.RecordInitialize,
            "A stopped node with data finds no cluster in the DCS",
            Given.Stopped().NobodyLeads().Store(c => c with { Initialize = null })
        ),
        Of<Decision.WriteConfig>(
            ReasonId.RestoreConfig,
            "The leader finds /config missing",
            Given.Primary().Store(c => c with { Config = null })
        ),
        Of<Decision.WriteConfig>(
            ReasonId.RestoreConfig,
            "During a pause without a leader, /config is missing",
            Given
                .Replica()
                .NobodyLeads()
                .Paused()
                .State(s => s.With(new() { HasJoined = true, KnownToStoreSince = default(Instant) }))
                .Store(c => c with { Config = null })
        ),
        Of<Decision.WriteConfig>(
            ReasonId.RestoreConfig,
            "The leader finds /config empty and remembers the previous configuration",
            Given
                .Primary()
                .Settings(s => s with { KnowsMoreThanPause = true })
                .Store(c => c with { Config = new("{ }", new(4)) })
        ),
        Of<Decision.Wait>(
            ReasonId.DirectoryEmptyInPause,
            "During a pause, the data directory is empty",
            Given.EmptyDirectory().Paused()
        ),
        Of<Decision.DeleteInitialize>(
            ReasonId.ClaimVoid,
            "This node's bootstrap was interrupted, and its data directory has been removed",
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
            "The cluster does not exist, and this node has no member key yet",
            Given.EmptyDirectory().NobodyLeads().Store(c => c with { Initialize = null, Members = [] })
        ),
        Of<Decision.CreateInitialize>(
            ReasonId.MayBootstrap,
            "The cluster does not exist",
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
            "The last base backup has just failed",
            Given.EmptyDirectory().State(s => s.With(new() { RepairFailedAt = Given.Now }))
        ),
        Of<JobSpec.BaseBackup>(ReasonId.CloneFromLeader, "The cluster has a leader", Given.EmptyDirectory()),
        Of<JobSpec.BaseBackup>(
            ReasonId.CloneFromReplica,
            "A replica is tagged clonefrom",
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
            "There is no leader, and a replica creation method needs none",
            Given.EmptyDirectory().NobodyLeads().Settings(s => s with { CopiesWithoutLeader = true })
        ),
        Of<Decision.Wait>(
            ReasonId.WaitingForLeader,
            "Another node is bootstrapping the cluster",
            Given.EmptyDirectory().NobodyLeads().Store(c => c with { Initialize = "" })
        ),
        Of<Decision.Wait>(
            ReasonId.WaitingForLeader,
            "This node's bootstrap was interrupted, and another member is already running",
            Given
                .EmptyDirectory()
                .NobodyLeads()
                .State(s => s.With(new() { DiscardedUnfinished = true }))
                .Store(c => c with { Initialize = "" })
        ),
        Of<Decision.Wait>(
            ReasonId.WaitingForLeader,
            "The DCS has no initialize key, but another member is running",
            Given.EmptyDirectory().NobodyLeads().Store(c => c with { Initialize = null })
        ),
        Of<Decision.Wait>(
            ReasonId.WaitingForLeader,
            "The DCS has no initialize key, but this node has seen one before",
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
            "The data directory is empty, and the DCS is unavailable", // Invariant S6
            Given.EmptyDirectory().StoreSilent()
        ),
    ];

    /// <summary>Adds a bootstrap in progress. The DCS has the initialize key and no leader.</summary>
    private static Given Bootstrapping(Given given, BootstrapStep state, string? initialize = "") =>
        given
            .WithAuthority(new NodeAuthority.Bootstrap())
            .NobodyLeads()
            .Store(c => c with { Initialize = initialize, Config = null })
            .State(s => s.With(new() { Operation = new Bootstrap().At(state) }));
}
