using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;
using static HaAgent.Core.Tests.Decisions.Examples.Example;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>
/// Rule examples for the write gate, and for a DCS or a data directory that was restored to an older state.
/// </summary>
internal static class WriteGateExamples
{
    private static readonly ulong Here = Given.Here.Value;
    private static readonly DcsRollback Rollback = new(Given.Now, "the keys of this cluster are gone");

    public static readonly Example[] All =
    [
        Of<Wait>(
            ReasonId.GateReadsWal,
            "The primary has just crashed, and its WAL files have not been read yet",
            WithWalEnd(CrashedLeader(), null)
        ),
        Of<Wait>(
            ReasonId.GateReadsWal,
            "A former primary has just stopped, and its timeline is not known yet",
            WithWalEnd(Given.Stopped(), null).State(s => s.With(new() { Rewind = RewindState.CheckDue }))
        ),
        Of<AskPeers>(
            ReasonId.GatePollsMembers,
            "The primary has crashed, and the members have not been polled",
            CrashedLeader()
        ),
        Of<ReleaseLease>(ReasonId.DataBehind, "The leader's disk was reverted to a snapshot", Behind(CrashedLeader())),
        Of<ReleaseLease>(
            ReasonId.AnotherHasMoreWal,
            "A standby has WAL that the stopped primary lacks",
            CrashedLeader().Polled().Says("b", Here + 8)
        ),
        Of<ReleaseLease>(
            ReasonId.AnotherIsPrimary,
            "A restored leader key names this node, and b is the primary",
            CrashedLeader().ObtainedBy(LockOrigin.Inherited).Polled().Says("b", Here, inRecovery: false)
        ),
        Of<ReleaseLease>(
            ReasonId.NewerTimelineKnown,
            "A restored leader key names this node, and b has led since",
            CrashedLeader().ObtainedBy(LockOrigin.Inherited).Polled().Says("b", Here - 8, timeline: 2)
        ),
        Of<ReleaseLease>(
            ReasonId.LockFromRollback,
            "The DCS was rolled back, and the leader key names this stopped node",
            RolledBack(CrashedLeader().ObtainedBy(LockOrigin.Inherited))
        ),
        Of<JobSpec.StartReplica>(
            ReasonId.GateRecoversFirst,
            "The leader's host has rebooted, and c is unreachable",
            CrashedLeader().ObtainedBy(LockOrigin.Inherited).Polled().SaysNothing("c")
        ),
        Of<AskPeers>(ReasonId.GatePollsMembers, "This replica's name was written into the leader key", NamedByHand()),
        Of<ReleaseLease>(
            ReasonId.BehindStatus,
            "The leader key was set by hand to a replica that lags",
            NamedByHand().Polled().Store(c => c with { Status = c.Status with { Optime = new(Here + 8) } })
        ),
        Of<ReleaseLease>(
            ReasonId.NotElectable,
            "The leader key was set by hand to an asynchronous standby",
            NamedByHand().Polled().Synchronous(0, "c")
        ),
        Of<ReleaseLease>(
            ReasonId.AnotherIsPrimary,
            "A manual failover names this node, and a reports that it is primary",
            NamedByHand().ObtainedBy(LockOrigin.ManualFailover).Polled().Says("a", Here, inRecovery: false)
        ),
        Of<Fence>(ReasonId.DataBehind, "A primary was started by hand from an older copy", Behind(Given.Primary())),
        Of<Wait>(
            ReasonId.DataBehind,
            "The leader is lost, and this replica was restored from an older backup",
            Behind(Candidate())
        ),
        Of<Wait>(
            ReasonId.DataUnverified,
            "The leader is lost, and /sync names this standby, which was rebuilt",
            Candidate().Synchronous(0, "b").State(s => s.With(new() { Record = new() { IsUnverified = true } }))
        ),
        Of<Wait>(
            ReasonId.NewerTimelineKnown,
            "The DCS has lost track of a later leader that this node remembers",
            Candidate().State(s => s.With(new() { Record = new() { ClusterTimeline = new(2) } }))
        ),
        Of<RaceForLease>(
            ReasonId.RequestedCandidate,
            "A manual failover names a replica whose data was restored",
            Behind(Candidate()).Requested("", "b")
        ),
        Of<Wait>(
            ReasonId.AnotherIsPrimary,
            "The leader key was deleted, and a is registered as a running primary",
            Candidate().OldPrimaryRuns()
        ),
        Of<Wait>(
            ReasonId.AnotherIsPrimary,
            "The leader key was deleted in a switchover, and a is still being fenced",
            Candidate()
                .Loss(byExpiry: false)
                .Requested("a", "b")
                .Store(c =>
                    c with
                    {
                        Members = c.Members.SetItem(0, Given.Member("a", "primary") with { State = "stopping" }),
                    }
                )
        ),
        Of<Wait>(
            ReasonId.WalStillArrives,
            "The leader's lease has expired, and its commits still arrive",
            Candidate().State(s => s.With(new() { Standstill = new(Given.Here, Given.Now) }))
        ),
        Of<Wait>(
            ReasonId.WalStillArrives,
            "The leader's agent is dead, and its idle PostgreSQL is still connected",
            Candidate()
                .SaysNothing("a", PeerSilence.Refused)
                .State(s =>
                    s.With(
                        new()
                        {
                            Applied = new(
                                Pid: 4711,
                                AsPrimary: false,
                                new(new("a"), "postgres://a"),
                                SettingsSerial: 0
                            ),
                        }
                    )
                )
        ),
        Of<Wait>(
            ReasonId.WalStillArrives,
            "The leader's agent is dead, and another replica still streams from it",
            Candidate()
                .SaysNothing("a", PeerSilence.Refused)
                .Says("c", Here, change: answer => answer with { IsStreaming = true })
        ),
        Of<Wait>(ReasonId.AwaitsReclaim, "The DCS was wiped, and the primary is unreachable", RolledBack(Candidate())),
        Of<Wait>(
            ReasonId.AwaitsReclaim,
            "The DCS was wiped, and this node has lost its data directory",
            RolledBack(Given.EmptyDirectory().Store(_ => ClusterState.Empty))
        ),
        Of<ReclaimLease>(
            ReasonId.ReclaimLock,
            "The DCS was restored, and the leader key names a former leader",
            RolledBack(Given.Primary().LeadBy("c"))
                .WithAuthority(new NodeAuthority.Provisional(Given.Now + TimeSpan.FromSeconds(20)))
                .State(s => s.With(new() { ReclaimUntil = Given.Now + TimeSpan.FromSeconds(20), RenewAt = Given.Now }))
        ),
        Of<WriteConfig>(
            ReasonId.RepairConfig,
            "The restored DCS holds an older configuration",
            Given.Primary().State(s => s.With(new() { Rollback = Rollback with { StaleConfig = DcsVersion.Absent } }))
        ),
        Of<ClearFailover>(
            ReasonId.RequestFromRollback,
            "The restored DCS holds an old switchover request",
            Given
                .Primary()
                .Requested("a", "b")
                .State(s => s.With(new() { Rollback = Rollback with { StaleRequest = new(99) } }))
        ),
        Of<Wait>(
            ReasonId.NewerHistoryKept,
            "This replica is on a newer timeline than the leader",
            Given
                .Replica()
                .Settings(s => s with { UsePgRewind = true, RemoveDataDirectoryOnDivergedTimelines = true })
                .State(s =>
                    s.With(
                        new()
                        {
                            Rewind = RewindState.Needed,
                            Record = new() { HasNewerHistory = true },
                        }
                    )
                )
        ),
        Of<Wait>(
            ReasonId.AwaitsSyncRelease,
            "The only standby of a strict cluster is being reinitialized",
            Given
                .Replica()
                .Synchronous(0, "b")
                .Store(c => c with { Members = c.Members.RemoveAt(2) })
                .Settings(s => s with { Sync = s.Sync with { IsStrict = true } })
                .State(s => s.With(new() { Operation = new Reinitialization(false), LeavingSince = Given.Now }))
        ),
    ];

    private static Given CrashedLeader()
    {
        var given = Given.Stopped("a").WithLease(TimeSpan.Zero);
        return given.Directory(
            given.Build().Directory()! with
            {
                State = ControlState.InProduction,
                HasStandbySignal = false,
            }
        );
    }

    private static Given NamedByHand() =>
        Given.Replica().LeadBy("b").WithLease(TimeSpan.Zero).ObtainedBy(LockOrigin.Inherited);

    private static Given Candidate() => Given.Replica().Loss().SaysNothing("a").Says("c", Here);

    private static Given WithWalEnd(Given given, WalPosition? end) =>
        given.Directory(given.Build().Directory()! with { WalEnd = end });

    private static Given RolledBack(Given given) => given.State(s => s.With(new() { Rollback = Rollback }));

    private static Given Behind(Given given) =>
        given.State(s =>
            s.With(
                new()
                {
                    Record = new() { Reached = new(new(1), new(Here + 8)) },
                    BehindAt = new(new(1), Given.Here),
                }
            )
        );
}
