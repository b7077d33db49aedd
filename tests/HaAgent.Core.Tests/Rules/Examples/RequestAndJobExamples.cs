using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Requests;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;
using static HaAgent.Core.Tests.Rules.Examples.RuleExample;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>Rule examples for REST requests and for running jobs.</summary>
internal static class RequestAndJobExamples
{
    private static readonly JobSpec.Rewind Rewind = new(new(new("a"), "postgres://a:5432/postgres"));
    private static readonly JobSpec.BaseBackup BaseBackup = new(Rewind.Leader, IsSourceLeader: true);

    private static readonly Upstream FormerLeader = new(new("c"), "postgres://c:5432/postgres");

    private static readonly ScheduledRestart Tonight = new(Given.Today + TimeSpan.FromHours(20), default, null, "{}");

    public static readonly RuleExample[] All =
    [
        Expect<Decision.AdmitRequest>(
            ReasonId.RequestAdmitted,
            "A reload is requested while the DCS is unavailable",
            Given.Replica().WithDcsUnavailable().WithRestRequest(new OperatorRequest.Reload())
        ),
        Expect<Decision.AdmitRequest>(
            ReasonId.FailsafeAcknowledged,
            "A failsafe request reaches a replica that cannot reach the DCS either",
            Given
                .Replica()
                .WithFailsafeMode("a", "b", "c")
                .WithDcsUnavailable()
                .WithRestRequest(new OperatorRequest.Failsafe(new("a"), TimeSpan.FromSeconds(30)))
        ),
        Expect<Decision.RejectRequest>(
            ReasonId.RequestRejected,
            "A failsafe request reaches a primary",
            Given
                .Primary()
                .WithFailsafeMode("a", "b", "c")
                .WithRestRequest(new OperatorRequest.Failsafe(new("b"), TimeSpan.FromSeconds(30)))
        ),
        Expect<Decision.RejectRequest>(
            ReasonId.RequestRejected,
            "A scheduled restart is canceled, but none exists",
            Given.Replica().WithRestRequest(new OperatorRequest.CancelRestart())
        ),
        Expect<Decision.RejectRequest>(
            ReasonId.RequestRejected,
            "A restart is scheduled during a pause",
            Given.Replica().Paused().WithRestRequest(new OperatorRequest.ScheduleRestart(Tonight))
        ),
        Expect<Decision.RejectRequest>(
            ReasonId.RequestRejected,
            "A restart is scheduled, but one already exists",
            Given
                .Replica()
                .WithState(s => s.With(new() { ScheduledRestart = Tonight }))
                .WithRestRequest(new OperatorRequest.ScheduleRestart(Tonight))
        ),
        Expect<Decision.AdmitRequest>(
            ReasonId.RequestAdmitted,
            "A restart is scheduled while the DCS is unavailable",
            Given.Replica().WithDcsUnavailable().WithRestRequest(new OperatorRequest.ScheduleRestart(Tonight))
        ),
        Expect<Decision.RejectRequest>(
            ReasonId.RequestRejected,
            "A switchover is requested while the DCS is unavailable",
            Given.Replica().WithDcsUnavailable().WithRestRequest(new OperatorRequest.Switchover(new("a"), new("b")))
        ),
        Expect<Decision.RejectRequest>(
            ReasonId.RequestRejected,
            "A reinitialization is requested while there is no leader",
            Given
                .Replica()
                .WithoutLeader()
                .WithRestRequest(new OperatorRequest.Reinitialize(Force: false, FromLeader: false))
        ),
        Expect<Decision.RejectRequest>(
            ReasonId.RequestRejected,
            "A reinitialization of the leader is requested",
            Given.Primary().WithRestRequest(new OperatorRequest.Reinitialize(Force: true, FromLeader: false))
        ),
        Expect<Decision.CancelJob>(
            ReasonId.ReinitCancelsJob,
            "A forced reinitialization is requested during a base backup",
            Given
                .EmptyDirectory()
                .WithJob(BaseBackup)
                .WithRestRequest(new OperatorRequest.Reinitialize(Force: true, FromLeader: false))
        ),
        Expect<Decision.RejectRequest>(
            ReasonId.RequestRejected,
            "A forced reinitialization is requested during pg_rewind, which cannot be canceled",
            Given
                .Stopped()
                .WithJob(Rewind)
                .WithRestRequest(new OperatorRequest.Reinitialize(Force: true, FromLeader: false))
        ),
        Expect<Decision.RejectRequest>(
            ReasonId.RequestRejected,
            "A restart is requested only if one is pending, and none is",
            Given
                .Replica()
                .WithRestRequest(new OperatorRequest.Restart(new(null, 0, RequiresPendingRestart: true), null))
        ),
        Expect<Decision.RejectRequest>(
            ReasonId.RequestRejected,
            "During a pause, a restart of a primary without the lock is requested",
            Given
                .Primary()
                .Paused()
                .WithLeader("b")
                .WithAuthority(new WriteAuthority.None())
                .WithRestRequest(new OperatorRequest.Restart(default, null))
        ),
        Expect<Decision.RejectRequest>(
            ReasonId.RequestRejected,
            "A restart is requested, but the data directory is invalid",
            Given
                .Stopped()
                .WithDirectory(new DataDirectory.Foreign("no control file"))
                .WithRestRequest(new OperatorRequest.Restart(default, null))
        ),
        Expect<Decision.AdmitRequest>(
            ReasonId.RequestAdmitted,
            "A restart of the leader is requested",
            Given.Primary().WithRestRequest(new OperatorRequest.Restart(default, null))
        ),
        Expect<Decision.RejectRequest>(
            ReasonId.RequestRejected,
            "A switchover to c is requested during a switchover to b",
            Given
                .Primary()
                .WithJob(
                    new JobSpec.StopForHandover(new("b"), ForShutdown: false, IsManualFailover: false, Request: default)
                )
                .WithRestRequest(new OperatorRequest.Switchover(new("a"), new("c")))
        ),
        Expect<Decision.RejectRequest>(
            ReasonId.RequestRejected,
            "A switchover request names a leader that does not hold the lock",
            Given.Primary().WithRestRequest(new OperatorRequest.Switchover(new("c"), new("b")))
        ),
        Expect<Decision.PollPeers>(
            ReasonId.RequestPollingCandidates,
            "A switchover request names a candidate that has not been polled",
            Given.Primary().WithRestRequest(new OperatorRequest.Switchover(new("a"), new("b")))
        ),
        Expect<Decision.AdmitRequest>(
            ReasonId.RequestAdmitted,
            "A switchover request names a candidate that has just responded",
            Given
                .Primary()
                .WithPeer("b", Given.DefaultLsn.Value)
                .WithRestRequest(new OperatorRequest.Switchover(new("a"), new("b")))
        ),
        Expect<Decision.RespondToPermissionRequest>(
            ReasonId.PermissionGranted,
            "pg_rewind requests permission, and the leader is the running primary of this cluster",
            Given.Stopped().WithJob(Rewind, awaitsPermission: true)
        ),
        Expect<Decision.RespondToPermissionRequest>(
            ReasonId.PermissionDenied,
            "pg_rewind requests permission, and there is no leader",
            Given.Stopped().WithoutLeader().WithJob(Rewind, awaitsPermission: true)
        ),
        Expect<Decision.CancelJob>(
            ReasonId.ShutdownCancelsJob,
            "The agent is asked to exit during a base backup",
            Given.EmptyDirectory().WithState(s => s.With(new() { IsShutdownRequested = true })).WithJob(BaseBackup)
        ),
        Expect<Decision.CancelJob>(
            ReasonId.DcsUnavailable,
            "In failsafe mode, the DCS fails during the checkpoint before a restart of the primary",
            Given
                .Primary()
                .WithFailsafeMode("a", "b", "c")
                .WithJob(new JobSpec.StopForRestart(Checkpoint: true))
                .WithDcsUnavailable()
        ),
        Expect<Decision.CancelJob>(
            ReasonId.JobSourceLost,
            "A former leader sends no base backup",
            Stalled(BaseBackup with { Source = FormerLeader })
        ),
        Expect<Decision.CancelJob>(
            ReasonId.JobSourceLost,
            "A former leader sends nothing to pg_rewind",
            Stalled(new JobSpec.Rewind(FormerLeader))
        ),
        Expect<Decision.Wait>(
            ReasonId.JobRunning,
            "A base backup waits for the leader's checkpoint",
            Stalled(BaseBackup)
        ),
        Expect<Decision.Wait>(
            ReasonId.JobRunning,
            "pg_rewind waits for the local disk after a failover",
            Stalled(new JobSpec.Rewind(FormerLeader), awaitsSource: false)
        ),
        Expect<Decision.CancelJob>(
            ReasonId.JobCanceledForElection,
            "The leader is lost during a timeline comparison",
            Given
                .Replica()
                .WithLeaderLost()
                .WithJob(new JobSpec.CheckDivergence(new(new("a"), "postgres://10.0.0.1:5432/a")))
        ),
        Expect<Decision.CancelJob>(
            ReasonId.PrePromoteCanceled,
            "PostgreSQL dies while the pre_promote script is running",
            Given
                .Stopped()
                .WithLeader("b")
                .WithLease(TimeSpan.Zero)
                .WithJob(new JobSpec.PrePromote(["ask"], default, default))
        ),
        Expect<Decision.CancelJob>(
            ReasonId.ClusterAlreadyExists,
            "Another member becomes the leader while this node is bootstrapping",
            Given
                .EmptyDirectory()
                .WithState(s =>
                    s.With(new() { Procedure = new Bootstrap().WithStep(BootstrapStep.CreatingDataDirectory) })
                )
                .WithJob(new JobSpec.Bootstrap())
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.LockHeldDuringRepair,
            "The leader key is written by hand while pg_rewind is running",
            Given.Stopped().WithLease(TimeSpan.Zero).WithLeader("b").WithJob(Rewind)
        ),
        Expect<Decision.Wait>(
            ReasonId.JobRunning,
            "The agent is asked to exit during pg_rewind, which must not be interrupted",
            Given.Stopped().WithState(s => s.With(new() { IsShutdownRequested = true })).WithJob(Rewind)
        ),
    ];

    private static Given Stalled(JobSpec job, bool awaitsSource = true)
    {
        var stall = new Stall(TimeSpan.FromSeconds(10), TimeSpan.FromMinutes(5), IsObserved: false)
        {
            AwaitsSource = awaitsSource,
        };
        return Given
            .Replica()
            .WithJob(job)
            .With(view => view with { Postgres = view.Postgres with { Stalls = [stall] } });
    }
}
