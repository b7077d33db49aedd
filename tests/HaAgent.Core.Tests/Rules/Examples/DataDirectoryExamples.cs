using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;
using static HaAgent.Core.Tests.Rules.Examples.RuleExample;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>
/// Rule examples for the bootstrap, for the checks that precede the role-specific rules (such as the lease guard and
/// the system identifier), and for an empty or unusable data directory.
/// </summary>
internal static class DataDirectoryExamples
{
    private static readonly DataDirectory.Initialized Valid = new(
        Given.SystemId,
        ControlState.ShutDown,
        default,
        HasStandbySignal: true,
        HasBackupLabel: false,
        IsUnfinished: false
    );

    private static readonly DataDirectory Unreadable = new DataDirectory.Unreadable("Input/output error");
    private static readonly DataDirectory NoDatabase = new DataDirectory.Foreign("no global/pg_control");
    private static readonly DataDirectory OfAnotherCluster = Valid with { SystemIdentifier = "1234567890123456789" };
    private static readonly DataDirectory Incomplete = Valid with { IsUnfinished = true };

    public static readonly RuleExample[] All =
    [
        Expect<JobSpec.Stop>(
            ReasonId.BootstrapFailed,
            "The bootstrap has failed, and its server is running",
            Bootstrapping(Given.Primary(), BootstrapStep.Failed)
        ),
        Expect<JobSpec.Discard>(
            ReasonId.BootstrapFailed,
            "The bootstrap has failed and left a data directory",
            Bootstrapping(Given.Stopped(), BootstrapStep.Failed)
        ),
        Expect<Decision.DeleteInitializeKey>(
            ReasonId.BootstrapFailed,
            "The bootstrap has failed, and only the initialize key is left",
            Bootstrapping(Given.EmptyDirectory(), BootstrapStep.Failed)
        ),
        Expect<Decision.Exit>(
            ReasonId.BootstrapFailed,
            "The bootstrap has failed, and everything has been cleaned up",
            Bootstrapping(Given.EmptyDirectory(), BootstrapStep.Failed, initialize: null)
        ),
        Expect<JobSpec.Bootstrap>(
            ReasonId.Bootstrapping,
            "This node has acquired the initialize key",
            Bootstrapping(Given.EmptyDirectory(), BootstrapStep.CreatingDataDirectory)
        ),
        Expect<Decision.Wait>(
            ReasonId.DcsUnavailable,
            "The new cluster is running, and the DCS is unavailable",
            Bootstrapping(Given.Primary(), BootstrapStep.WritingKeys).WithDcsUnavailable()
        ),
        Expect<Decision.Wait>(
            ReasonId.BootstrapStillStarting,
            "The new cluster's server is still starting up",
            Bootstrapping(Given.Primary(), BootstrapStep.WritingKeys).StartingUp()
        ),
        Expect<Decision.WriteInitializeKey>(
            ReasonId.RegisteringCluster,
            "The new cluster is running, and its system identifier is not in the DCS",
            Bootstrapping(Given.Primary(), BootstrapStep.WritingKeys)
        ),
        Expect<Decision.WriteConfig>(
            ReasonId.RegisteringCluster,
            "The new cluster's configuration is not in the DCS",
            Bootstrapping(Given.Primary(), BootstrapStep.WritingKeys, Given.SystemId)
        ),
        Expect<Decision.Wait>(
            ReasonId.GuardStarting,
            "The new cluster is registered, and the lease guard is not running yet",
            Bootstrapping(Given.Primary(), BootstrapStep.WritingKeys, Given.SystemId)
                .WithCluster(c => c with { Config = new("{}", new(1)) })
                .WithGuard(g => g with { MissingSince = Given.Now })
        ),
        Expect<Decision.CreateFirstLock>(
            ReasonId.ClusterInitialized,
            "The new cluster is registered",
            Bootstrapping(Given.Primary(), BootstrapStep.WritingKeys, Given.SystemId)
                .WithCluster(c => c with { Config = new("{}", new(1)) })
        ),
        Expect<Decision.Exit>(
            ReasonId.DuplicateMemberName,
            "Another agent with this node's name is detected after startup",
            Given
                .Primary("a")
                .WithAuthority(new WriteAuthority.Provisional(Given.Now + TimeSpan.FromSeconds(20)))
                .WithState(s => s.With(new() { IsNameTaken = true }))
        ),
        Expect<Decision.Wait>(
            ReasonId.GuardFired,
            "The lease guard has fired, and the DCS is unavailable",
            Given.Stopped().WithDcsUnavailable().WithGuard(g => g with { HasFired = true, IsServerGone = true })
        ),
        Expect<Decision.CreateFirstLock>(
            ReasonId.ClusterInitialized,
            "The new cluster is registered, and the lease guard cannot be started",
            Bootstrapping(Given.Primary(), BootstrapStep.WritingKeys, Given.SystemId)
                .WithCluster(c => c with { Config = new("{}", new(1)) })
                .WithGuard(g => g with { MissingSince = Given.Now - TimeSpan.FromSeconds(20) })
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.WatchdogUnusable,
            "This node has acquired the lock, and the required watchdog device is unusable",
            Given.Replica("a").WithLease(TimeSpan.Zero).WithoutWatchdog()
        ),
        Expect<Decision.Wait>(
            ReasonId.GuardStarting,
            "There is no leader, and this node's lease guard is still starting",
            Given.Replica("b").WithoutLeader().WithGuard(g => g with { MissingSince = Given.Now })
        ),
        Expect<Decision.Wait>(
            ReasonId.GuardStarting,
            "The leader's server is stopped, and its lease guard is being restarted",
            Given.Stopped("a").WithLease(TimeSpan.Zero).WithGuard(g => g with { MissingSince = Given.Now })
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.DirectoryUnreadable,
            "The leader's server is stopped, and its disk is unreadable",
            Given.Stopped("a").WithDirectory(Unreadable).WithLease(TimeSpan.Zero)
        ),
        Expect<Decision.Wait>(
            ReasonId.DirectoryUnreadable,
            "A replica is stopped, and its disk is unreadable", // Invariant S6
            Given.Stopped().WithDirectory(Unreadable)
        ),
        Expect<Decision.Fence>(
            ReasonId.DirectoryEmptyWhileLeading,
            "The data directory of the running primary has disappeared",
            Given.Primary().WithDirectory(new DataDirectory.Empty())
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.DirectoryEmptyWhileLeading,
            "The leader's server is stopped, and its data directory is empty",
            Given.EmptyDirectory("a").WithLease(TimeSpan.Zero)
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.DirectoryReplacedWhileLeading,
            "The leader's server is stopped, and its data directory has been replaced",
            Given.Stopped("a").WithLease(TimeSpan.Zero).WithState(s => s.With(new() { IsDirectoryReplaced = true }))
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.DirectoryInvalidWhileLeading,
            "The leader's server is stopped, and its data directory holds no database",
            Given.Stopped("a").WithDirectory(NoDatabase).WithLease(TimeSpan.Zero)
        ),
        Expect<Decision.Wait>(
            ReasonId.DirectoryInvalid,
            "A replica's data directory holds no database", // Invariant S5
            Given.Stopped().WithDirectory(NoDatabase)
        ),
        Expect<Decision.Wait>(
            ReasonId.DirectoryIncomplete,
            "The creation of the replica was interrupted",
            Given.Stopped().WithDirectory(Incomplete)
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.DirectoryIncomplete,
            "The data directory of the lock holder is marked as incomplete",
            Given.Stopped("a").WithDirectory(Incomplete).WithLease(TimeSpan.Zero)
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.DirectoryDamaged,
            "pg_rewind was interrupted on the lock holder",
            Given.Stopped("a").WithDirectory(Valid with { IsDamaged = true }).WithLease(TimeSpan.Zero)
        ),
        Expect<Decision.Wait>(
            ReasonId.DirectoryDamaged,
            "pg_rewind was interrupted, and the settings allow no removal of the data",
            Given.Stopped().WithDirectory(Valid with { IsDamaged = true })
        ),
        Expect<JobSpec.Stop>(
            ReasonId.DirectoryIncomplete,
            "A server is running from an incomplete data directory",
            Given.Replica().WithDirectory(Incomplete)
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.SystemIdMismatchInPause,
            "During a pause, the leader's data directory belongs to another cluster",
            Given.Stopped("a").WithDirectory(OfAnotherCluster).Paused()
        ),
        Expect<Decision.Wait>(
            ReasonId.SystemIdMismatchInPause,
            "During a pause, a replica's data directory belongs to another cluster",
            Given.Stopped().WithDirectory(OfAnotherCluster).Paused()
        ),
        Expect<Decision.Exit>(
            ReasonId.SystemIdMismatch,
            "The data directory belongs to another cluster",
            Given.Stopped().WithDirectory(OfAnotherCluster)
        ),
        Expect<Decision.Exit>(
            ReasonId.ServerIsUnrelated,
            "The server of another cluster runs in the data directory",
            Given
                .Stopped()
                .Running(inRecovery: false)
                .WithDirectory(OfAnotherCluster)
                .WithState(state => state with { Data = new() })
                .With(view =>
                    view with
                    {
                        Postgres = view.Postgres with
                        {
                            Process = new ServerProcess.Running(42, Given.Now) { ClusterName = "15/main" },
                        },
                    }
                )
        ),
        Expect<Decision.Exit>(
            ReasonId.RunningAsReplicaWithoutInitialize,
            "A running replica finds no cluster in the DCS",
            Given.Replica().WithoutLeader().WithCluster(c => c with { Initialize = null })
        ),
        Expect<Decision.WriteInitializeKey>(
            ReasonId.WritingSystemId,
            "The leader finds the initialize key missing",
            Given.Primary().WithCluster(c => c with { Initialize = null })
        ),
        Expect<Decision.WriteInitializeKey>(
            ReasonId.WritingSystemId,
            "A stopped node with data finds no cluster in the DCS",
            Given.Stopped().WithoutLeader().WithCluster(c => c with { Initialize = null })
        ),
        Expect<Decision.DeleteLeaderKey>(
            ReasonId.LeaderKeyOrphaned,
            "The leader key has had no lease for one ttl",
            Given.From(
                new ObservedNode(Given.Replica())
                    .WithDcs(c => c with { OrphanedLeaderVersion = new(10) })
                    .Observe(given => given, seconds: 30)
                    .View
            )
        ),
        Expect<Decision.WriteConfig>(
            ReasonId.RestoringConfig,
            "The leader finds /config missing",
            Given.Primary().WithCluster(c => c with { Config = null })
        ),
        Expect<Decision.WriteConfig>(
            ReasonId.RestoringConfig,
            "The only server cannot start, and /config is missing",
            Given
                .Replica()
                .WithoutLeader()
                .WithState(s => s.With(new() { LastStartFailure = new(Given.Now, "could not map shared memory") }))
                .WithCluster(c => c with { Config = null, Members = [] })
        ),
        Expect<Decision.WriteConfig>(
            ReasonId.RestoringConfig,
            "During a pause without a leader, /config is missing",
            Given
                .Replica()
                .WithoutLeader()
                .Paused()
                .WithState(s => s.With(new() { HasJoined = true, RegisteredSince = default(Instant) }))
                .WithCluster(c => c with { Config = null })
        ),
        Expect<Decision.WriteConfig>(
            ReasonId.RestoringConfig,
            "The leader finds /config empty and remembers the previous configuration",
            Given
                .Primary()
                .WithSettings(s => s with { HasSettingsBesidesPause = true })
                .WithCluster(c => c with { Config = new("{ }", new(4)) })
        ),
        Expect<Decision.Wait>(
            ReasonId.DirectoryEmptyInPause,
            "During a pause, the data directory is empty",
            Given.EmptyDirectory().Paused()
        ),
        Expect<Decision.DeleteInitializeKey>(
            ReasonId.BootstrapAbandoned,
            "This node's bootstrap was interrupted",
            InterruptedBootstrap(keyVersion: 7, PostgresState.Stopped)
        ),
        Expect<Decision.Wait>(
            ReasonId.AcquiringInitializeKey,
            "The cluster does not exist, and this node has no member key yet",
            Given.EmptyDirectory().WithoutLeader().WithCluster(c => c with { Initialize = null, Members = [] })
        ),
        Expect<Decision.CreateInitializeKey>(
            ReasonId.AcquiringInitializeKey,
            "The cluster does not exist",
            Given
                .EmptyDirectory()
                .WithoutLeader()
                .WithCluster(c =>
                    c with
                    {
                        Initialize = null,
                        Members = [.. c.Members.Select(m => m with { State = PostgresState.Stopped })],
                    }
                )
        ),
        Expect<Decision.Wait>(
            ReasonId.RepairBackoff,
            "The last base backup has just failed",
            Given.EmptyDirectory().WithState(s => s.With(new() { RepairFailedAt = Given.Now }))
        ),
        Expect<JobSpec.BaseBackup>(ReasonId.CloneFromLeader, "The cluster has a leader", Given.EmptyDirectory()),
        Expect<JobSpec.BaseBackup>(
            ReasonId.CloneFromReplica,
            "A replica is tagged clonefrom",
            Given
                .EmptyDirectory()
                .WithCluster(c =>
                    c with
                    {
                        Members =
                        [
                            Given.CreateMember("a", PostgresRole.Primary),
                            Given.CreateMember("c", PostgresRole.Replica) with
                            {
                                Tags = Tags.None with { CloneFrom = true },
                                ReplicationState = ReplicationState.Streaming,
                            },
                        ],
                    }
                )
        ),
        Expect<JobSpec.BaseBackup>(
            ReasonId.CloneWithoutLeader,
            "There is no leader, and a replica creation method needs none",
            Given.EmptyDirectory().WithoutLeader().WithSettings(s => s with { CanCreateReplicaWithoutLeader = true })
        ),
        Expect<Decision.Wait>(
            ReasonId.WaitingForLeader,
            "Another node is bootstrapping the cluster",
            Given.EmptyDirectory().WithoutLeader().WithCluster(c => c with { Initialize = "" })
        ),
        Expect<Decision.Wait>(
            ReasonId.DirectoryIncomplete,
            "This node's bootstrap was interrupted, and another member is already running",
            InterruptedBootstrap(keyVersion: 7, PostgresState.Running)
        ),
        Expect<Decision.Wait>(
            ReasonId.DirectoryIncomplete,
            "This node's bootstrap was interrupted, and another member has created a new initialize key",
            InterruptedBootstrap(keyVersion: 8, PostgresState.Stopped)
        ),
        Expect<Decision.Wait>(
            ReasonId.WaitingForLeader,
            "The DCS has no initialize key, but another member is running",
            Given.EmptyDirectory().WithoutLeader().WithCluster(c => c with { Initialize = null })
        ),
        Expect<Decision.Wait>(
            ReasonId.WaitingForLeader,
            "The DCS has no initialize key, but this node has seen one before",
            Given
                .EmptyDirectory()
                .WithoutLeader()
                .WithState(s => s.With(new() { HasJoined = true }))
                .WithCluster(c =>
                    c with
                    {
                        Initialize = null,
                        Members = [.. c.Members.Select(m => m with { State = PostgresState.Stopped })],
                    }
                )
        ),
        Expect<Decision.Wait>(
            ReasonId.WaitingForLeader,
            "The data directory is empty, and the DCS is unavailable", // Invariant S6
            Given.EmptyDirectory().WithDcsUnavailable()
        ),
    ];

    /// <summary>Adds a bootstrap in progress to the view, and removes the leader key and <c>/config</c>.</summary>
    /// <param name="initialize">The value of the initialize key; null if the key is absent.</param>
    private static Given Bootstrapping(Given given, BootstrapStep step, string? initialize = "") =>
        given
            .WithAuthority(new WriteAuthority.Bootstrap())
            .WithoutLeader()
            .WithCluster(c => c with { Initialize = initialize, Config = null })
            .WithState(s => s.With(new() { Procedure = new Bootstrap().WithStep(step) }));

    private static Given InterruptedBootstrap(long keyVersion, PostgresState others) =>
        Given
            .Stopped()
            .WithDirectory(Incomplete)
            .WithoutLeader()
            .WithState(s => s.With(new() { InitializeVersionAtStart = new(7) }))
            .WithCluster(c => c with { Initialize = "", InitializeVersion = new(keyVersion) })
            .WithCluster(c => c with { Members = [.. c.Members.Select(m => m with { State = others })] });
}
