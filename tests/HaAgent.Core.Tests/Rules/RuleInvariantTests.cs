using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Core.Tests.Rules.Examples;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules;

/// <summary>
/// Checks on thousands of random views that the decision rules are pure and keep the invariants of
/// docs/develop/invariants.md.
/// </summary>
public class RuleInvariantTests
{
    /// <summary>This test fails if a rule compares references, or depends on anything other than the view.</summary>
    [Fact]
    public void MakesSameDecision_WhenViewsAreEqual() =>
        ForEachRandomView(
            (seed, view) =>
            {
                var first = Decider.Decide(view);
                var second = Decider.Decide(DeepCopy(view));
                if (first != second && first.ToString() != second.ToString()) // Arrays compare by reference.
                {
                    Assert.Fail($"seed {seed}: {first}, then {second}");
                }
            }
        );

    [Fact]
    public void NeverAcquiresLock_WhenDcsIsUnavailable() => // Invariants S3, S6
        ForEachRandomView(
            (seed, view) =>
            {
                var decision = Decider
                    .Decide(view with { Dcs = new DcsReading.Unavailable(DcsFailure.TimedOut) })
                    .Decision;
                Assert.False(
                    decision is Decision.AcquireLock or Decision.CreateFirstLock or Decision.CreateInitializeKey
                        || (decision is Decision.StartJob { Job: JobSpec.Promote } && !HasValidLease(view)),
                    $"seed {seed}: {decision}"
                );
            }
        );

    [Fact]
    public void NeverBecomesPrimary_WithoutLease() // Invariant S3
    {
        var promotions = 0;
        var starts = 0;
        ForEachRandomView(
            (seed, view) =>
            {
                if (
                    Decider.Decide(view).Decision is Decision.StartJob
                    {
                        Job: JobSpec.Promote or JobSpec.StartPrimary
                    } start
                )
                {
                    Assert.True(HasValidLease(view), $"seed {seed}: {start}");
                    var notAfter = start.Job is JobSpec.Promote promote
                        ? promote.Deadline
                        : ((JobSpec.StartPrimary)start.Job).Deadline;
                    Assert.True(notAfter <= view.State.Leadership.Authority.GuardAt, $"seed {seed}: {start}");
                    promotions += start.Job is JobSpec.Promote ? 1 : 0;
                    starts += start.Job is JobSpec.StartPrimary ? 1 : 0;
                }
            }
        );
        Assert.True(
            promotions > 30 && starts > 30,
            $"Too few cases were checked: {promotions} promotions and {starts} starts"
        );
    }

    [Fact]
    public void PromotesRestoredData_OnlyInManualFailover() =>
        ForApplicableViews(
            (seed, view) =>
            {
                var behind = view with
                {
                    State = view.State.With(new() { WalEndIfBehind = new(new(1), Given.DefaultLsn) }),
                };
                if (
                    Decider.Decide(behind).Decision is Decision.StartJob
                    {
                        Job: JobSpec.Promote or JobSpec.StartPrimary
                    } start
                )
                {
                    var isForced =
                        Eligibility.IsManualFailoverCandidate(view)
                        || view.State.Leadership.Origin == LockOrigin.ManualFailover;
                    Assert.True(isForced && start.Job is JobSpec.Promote, $"seed {seed}: {start}");
                    return true;
                }

                return false;
            }
        );

    [Fact]
    public void RepairsNewerHistory_OnlyOnRequest() =>
        ForEachRandomView(
            (seed, view) =>
            {
                var newer = view with { State = view.State.With(new() { Record = new() { HasNewerHistory = true } }) };
                var job = (Decider.Decide(newer).Decision as Decision.StartJob)?.Job;
                Assert.False(
                    job
                        is JobSpec.Rewind
                            or JobSpec.Discard
                            {
                                Reason: DiscardReason.DivergedTimelines or DiscardReason.RewindFailed
                            },
                    $"seed {seed}: {job}"
                );
            }
        );

    [Fact]
    public void FencesPrimary_WhenAuthorityHasExpired() => // Invariant S2
        ForApplicableViews(
            (seed, view) =>
            {
                var modified = view with
                {
                    Settings = view.Settings with { Pause = false },
                    State = view.State.With(new() { IsBeingFenced = false, Procedure = null }),
                };
                if (
                    modified.Postgres is { IsRunning: true, InRecovery: false }
                    && modified.State.Leadership.Authority is not WriteAuthority.Bootstrap
                    && modified.State.Leadership.Authority.HasExpired(modified.At)
                    && !modified.IsRunningUnrelatedServer()
                )
                {
                    var result = Decider.Decide(modified);
                    Assert.True(result.Decision is Decision.Fence, $"seed {seed}: {result}");
                    return true;
                }

                return false;
            }
        );

    [Fact]
    public void NeverLeads_AfterGuardHasFired() => // Invariant S1
        ForEachRandomView(
            (seed, view) =>
            {
                var decision = Decider.Decide(view with { Guard = view.Guard with { HasFired = true } }).Decision;
                Assert.False(
                    decision
                        is Decision.RenewLease
                            or Decision.AcquireLock
                            or Decision.StartJob { Job: JobSpec.Promote or JobSpec.StartPrimary },
                    $"seed {seed}: {decision}"
                );
            }
        );

    [Fact]
    public void NeverBecomesPrimary_WhileGuardIsStarting() =>
        ForEachRandomView(
            (seed, view) =>
            {
                var modified = view with
                {
                    Settings = view.Settings with { Pause = false },
                    Guard = GuardReading.Watching with { MissingSince = view.At },
                };
                var decision = Decider.Decide(modified).Decision;
                Assert.False(
                    decision is Decision.StartJob { Job: JobSpec.Promote or JobSpec.StartPrimary },
                    $"seed {seed}: {decision}"
                );
            }
        );

    [Fact]
    public void NeverLeads_WithFailsafePromise() => // Invariant S1
        ForEachRandomView(
            (seed, view) =>
            {
                var promised = view with
                {
                    Settings = view.Settings with { Pause = false },
                    State = view.State.With(
                        new()
                        {
                            // A promise is made only without write authority.
                            Authority = new WriteAuthority.None(),
                            Procedure = null,
                            Promise = new(new("a"), view.At, view.At + TimeSpan.FromSeconds(10)),
                        }
                    ),
                };
                var decision = Decider.Decide(promised).Decision;
                Assert.False(
                    decision
                        is Decision.RenewLease
                            or Decision.AcquireLock
                            or Decision.CreateFirstLock
                            or Decision.CreateInitializeKey
                            or Decision.StartJob { Job: JobSpec.Promote or JobSpec.StartPrimary },
                    $"seed {seed}: {decision}"
                );
            }
        );

    /// <summary>A writable server would be a second primary next to the remote one.</summary>
    [Fact]
    public void NeverBecomesPrimary_InStandbyCluster() => // Invariant S1
        ForEachRandomView(
            (seed, view) =>
            {
                var standbyView = view with { Settings = view.Settings with { Standby = new("10.9.9.9:5432", null) } };
                var decision = Decider.Decide(standbyView).Decision;
                Assert.False(decision is Decision.StartJob { Job.MakesWritable: true }, $"seed {seed}: {decision}");
            }
        );

    [Fact]
    public void FencesPrimary_WhenAnotherMemberLeads() => // Invariant S1
        ForApplicableViews(
            (seed, view) =>
            {
                var modified = view with
                {
                    Settings = view.Settings with { Pause = false },
                    State = view.State.With(new() { IsBeingFenced = false, Procedure = null }),
                };
                if (
                    modified.Postgres is { IsRunning: true, InRecovery: false }
                    && modified.State.Leadership.Authority is not WriteAuthority.Bootstrap
                    && !modified.IsRunningUnrelatedServer()
                    // Exclude a DCS rollback, which may have brought back an old leader key.
                    && modified.State.Leadership.ReclaimUntil is null
                    && modified.Cluster is { Leader: { } leader }
                    && leader.Name != modified.Self
                )
                {
                    Assert.True(Decider.Decide(modified).Decision is Decision.Fence, $"seed {seed}");
                    return true;
                }

                return false;
            }
        );

    [Fact]
    public void NeverStartsDamagedDataDirectory() => // Invariant S4
        ForApplicableViews(
            (seed, view) =>
            {
                // If the agent is exiting during a switchover, the start job enforces the invariant instead of the
                // rules.
                var isExitingDuringSwitchover = view.State is { IsShutdownRequested: true, Procedure: Switchover };
                if (
                    view.Postgres.Directory is DataDirectory.Initialized { IsDamaged: true }
                    && !view.Postgres.IsRunning
                    && !isExitingDuringSwitchover
                )
                {
                    var decision = Decider.Decide(view).Decision;
                    Assert.False(
                        decision is Decision.StartJob { Job: JobSpec.StartPrimary or JobSpec.StartReplica },
                        $"seed {seed}: {decision}"
                    );
                    return true;
                }

                return false;
            }
        );

    [Fact]
    public void StartsRepair_OnlyWithRunningPrimary() => // Invariant S5
        ForApplicableViews(
            (seed, view) =>
            {
                var job = (Decider.Decide(view).Decision as Decision.StartJob)?.Job;
                if (job is JobSpec.Rewind or JobSpec.Discard { Reason: not DiscardReason.CreationFailed })
                {
                    var leader = view.Cluster?.LeaderMember;
                    Assert.True(
                        view.Settings.Standby is not null // The job queries the remote primary itself.
                            || (leader is { HasPrimaryRole: true, IsRunning: true } && leader.Name != view.Self),
                        $"seed {seed}"
                    );
                    return true;
                }

                return false;
            }
        );

    [Fact]
    public void GrantsPermission_OnlyWithRunningPrimaryOfSameCluster() => // Invariant S5
        ForApplicableViews(
            (seed, view) =>
            {
                if (Decider.Decide(view).Decision is Decision.RespondToPermissionRequest { IsGranted: true })
                {
                    Assert.True(
                        view.Cluster is { } cluster
                            && (
                                view.Settings.Standby is not null
                                || (
                                    cluster.LeaderMember is { HasPrimaryRole: true, IsRunning: true } leader
                                    && leader.Name != view.Self
                                )
                            )
                            && view.Postgres.Directory is DataDirectory.Initialized local
                            && local.SystemIdentifier == cluster.Initialize,
                        $"seed {seed}"
                    );
                    return true;
                }

                return false;
            }
        );

    [Fact]
    public void NeverRepairsDataOfRunningServer() =>
        ForApplicableViews(
            (seed, view) =>
            {
                if (view.Postgres.IsRunning)
                {
                    Assert.False(
                        Decider.Decide(view).Decision is Decision.StartJob { Job: JobSpec.Rewind or JobSpec.Discard },
                        $"seed {seed}"
                    );
                    return true;
                }

                return false;
            }
        );

    [Fact]
    public void ElectsAsynchronousStandby_OnlyInManualFailover() => // Invariant S4
        ForApplicableViews(
            (seed, view) =>
            {
                if (
                    view.Cluster is { } cluster
                    && view.Postgres.InRecovery == true
                    && !(view.IsRequestedCandidate() && cluster.Failover.Leader.IsNone)
                )
                {
                    var syncState = new SyncState(new("x"), Quorum: 0, ["y"], new(7));
                    var syncView = view with
                    {
                        Settings = view.Settings with
                        {
                            Sync = new(SyncMode.On, IsStrict: false, NodeCount: 1, MaximumLag: null),
                        },
                        Dcs = new DcsReading.Available(cluster with { Sync = syncState }, view.At),
                    };
                    var decision = Decider.Decide(syncView).Decision;
                    Assert.False(decision is Decision.AcquireLock, $"seed {seed}: {decision}");
                    return true;
                }

                return false;
            }
        );

    [Fact]
    public void ElectsOneReplica_ForAnyPositionsAndPriorities() // Invariant L1
    {
        for (var seed = 0; seed < 20_000; seed++)
        {
            var random = new Random(seed);
            var b = RandomReplica(random);
            var c = RandomReplica(random);
            Assert.True(AcquiresLock("b", b, "c", c) || AcquiresLock("c", c, "b", b), $"seed {seed}: b {b}, c {c}");
        }

        static (ulong Position, int Priority, bool Paused) RandomReplica(Random random) =>
            (Given.DefaultLsn.Value - (ulong)random.Next(4), random.Next(1, 4), random.Next(3) == 0);

        static bool AcquiresLock(
            string self,
            (ulong Position, int Priority, bool Paused) local,
            string other,
            (ulong Position, int Priority, bool Paused) peer
        ) =>
            Decider
                .Decide(
                    Given
                        .Replica(self)
                        .Running(inRecovery: true, local.Position)
                        .ReplayPaused(local.Paused)
                        .WithTags(t => t with { FailoverPriority = local.Priority })
                        .WithLeaderLost()
                        .WithUnreachablePeer("a")
                        .WithPeer(
                            other,
                            peer.Position,
                            tags: t => t with { FailoverPriority = peer.Priority },
                            paused: peer.Paused
                        )
                )
                .Decision is Decision.AcquireLock;
    }

    private static bool HasValidLease(NodeView view) =>
        view.State.Leadership.Authority is WriteAuthority.Lease lease && !lease.HasExpired(view.At);

    /// <summary>
    /// Returns a copy whose readings share no object with the state, so that a comparison of references gives a
    /// different result.
    /// </summary>
    private static NodeView DeepCopy(NodeView view) =>
        view with
        {
            Dcs = view.Dcs is DcsReading.Available reading
                ? reading with
                {
                    Cluster = CopyCluster(reading.Cluster),
                }
                : view.Dcs,
            Postgres = view.Postgres with
            {
                Directory = view.Postgres.Directory with { },
                Process = view.Postgres.Process with { },
                Sql = view.Postgres.Sql with { },
            },
            State = view.State with { },
            Requests = [.. view.Requests.Select(request => request with { })],
        };

    private static ClusterState CopyCluster(ClusterState cluster) =>
        cluster with
        {
            Leader = cluster.Leader is { } leader ? leader with { } : null,
            Members = [.. cluster.Members.Select(member => member with { })],
            History = cluster.History?.Select(line => line with { }).ToImmutableArray(),
        };

    /// <summary>
    /// Checks an invariant that has a precondition, and fails if no random view meets that precondition.
    /// </summary>
    /// <param name="check">Returns whether the view has met the precondition.</param>
    private static void ForApplicableViews(Func<int, NodeView, bool> check)
    {
        var applicable = RandomViews.All.Where((view, seed) => check(seed, view)).Count();
        Assert.True(applicable > 0, "No random view meets the precondition, so nothing was checked.");
    }

    private static void ForEachRandomView(Action<int, NodeView> check)
    {
        for (var seed = 0; seed < RandomViews.All.Count; seed++)
        {
            check(seed, RandomViews.All[seed]);
        }
    }
}
