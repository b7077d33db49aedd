using HaAgent.Core.Leadership;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using static HaAgent.Core.Tests.Decisions.Examples.Example;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>Rule examples for REST requests and for running jobs.</summary>
internal static class Examples_of_requests_and_jobs
{
    private static readonly JobSpec.Rewind Rewind = new(new(new("a"), "postgres://a:5432/postgres"));
    private static readonly JobSpec.BaseBackup Copy = new(Rewind.Leader, SourceLeads: true);

    private static readonly ScheduledRestart Tonight = new(Given.Today + TimeSpan.FromHours(20), default, null, "{}");

    public static readonly Example[] All =
    [
        Of<Decision.Admit>(
            ReasonId.RequestAdmitted,
            "A reload is requested while the DCS is unavailable",
            Given.Replica().StoreSilent().Asked(new OperatorRequest.Reload())
        ),
        Of<Decision.Admit>(
            ReasonId.PromiseAdmitted,
            "A failsafe request reaches a replica that cannot reach the DCS either",
            Given
                .Replica()
                .Failsafe("a", "b", "c")
                .StoreSilent()
                .Asked(new OperatorRequest.Promise(new("a"), TimeSpan.FromSeconds(30)))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "A failsafe request reaches a primary",
            Given
                .Primary()
                .Failsafe("a", "b", "c")
                .Asked(new OperatorRequest.Promise(new("b"), TimeSpan.FromSeconds(30)))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "A scheduled restart is canceled, but none exists",
            Given.Replica().Asked(new OperatorRequest.CancelRestart())
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "A restart is scheduled during a pause",
            Given.Replica().Paused().Asked(new OperatorRequest.ScheduleRestart(Tonight))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "A restart is scheduled, but one already exists",
            Given
                .Replica()
                .State(s => s.With(new() { ScheduledRestart = Tonight }))
                .Asked(new OperatorRequest.ScheduleRestart(Tonight))
        ),
        Of<Decision.Admit>(
            ReasonId.RequestAdmitted,
            "A restart is scheduled while the DCS is unavailable",
            Given.Replica().StoreSilent().Asked(new OperatorRequest.ScheduleRestart(Tonight))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "A switchover is requested while the DCS is unavailable",
            Given.Replica().StoreSilent().Asked(new OperatorRequest.Switchover(new("a"), new("b")))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "A reinitialization is requested while there is no leader",
            Given.Replica().NobodyLeads().Asked(new OperatorRequest.Reinitialize(Force: false, FromLeader: false))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "A reinitialization of the leader is requested",
            Given.Primary().Asked(new OperatorRequest.Reinitialize(Force: true, FromLeader: false))
        ),
        Of<Decision.CancelJob>(
            ReasonId.ReinitCancelsJob,
            "A forced reinitialization is requested during a base backup",
            Given.EmptyDirectory().Job(Copy).Asked(new OperatorRequest.Reinitialize(Force: true, FromLeader: false))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "A forced reinitialization is requested during pg_rewind, which cannot be canceled",
            Given.Stopped().Job(Rewind).Asked(new OperatorRequest.Reinitialize(Force: true, FromLeader: false))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "A restart is requested only if one is pending, and none is",
            Given.Replica().Asked(new OperatorRequest.Restart(new(null, 0, Pending: true), null))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "During a pause, a restart of a primary without the lock is requested",
            Given
                .Primary()
                .Paused()
                .LeadBy("b")
                .WithAuthority(new NodeAuthority.None())
                .Asked(new OperatorRequest.Restart(default, null))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "A restart is requested, but the data directory is invalid",
            Given
                .Stopped()
                .Directory(new DataDirectory.Foreign("no control file"))
                .Asked(new OperatorRequest.Restart(default, null))
        ),
        Of<Decision.Admit>(
            ReasonId.RequestAdmitted,
            "A restart of the leader is requested",
            Given.Primary().Asked(new OperatorRequest.Restart(default, null))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "A switchover to c is requested during a switchover to b",
            Given
                .Primary()
                .Job(new JobSpec.StopForHandOver(new("b"), ForShutdown: false, Manual: false, Request: default))
                .Asked(new OperatorRequest.Switchover(new("a"), new("c")))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "A switchover request names a leader that does not hold the lock",
            Given.Primary().Asked(new OperatorRequest.Switchover(new("c"), new("b")))
        ),
        Of<Decision.AskPeers>(
            ReasonId.RequestCheckPeers,
            "A switchover request names a candidate that has not been polled",
            Given.Primary().Asked(new OperatorRequest.Switchover(new("a"), new("b")))
        ),
        Of<Decision.Admit>(
            ReasonId.RequestAdmitted,
            "A switchover request names a candidate that has just responded",
            Given.Primary().Says("b", Given.Here.Value).Asked(new OperatorRequest.Switchover(new("a"), new("b")))
        ),
        Of<Decision.AnswerPermit>(
            ReasonId.PermitGranted,
            "pg_rewind requests permission, and the leader is the running primary of this cluster",
            Given.Stopped().Job(Rewind, PermitKind.RewindDataDirectory)
        ),
        Of<Decision.AnswerPermit>(
            ReasonId.PermitRefused,
            "pg_rewind requests permission, and there is no leader",
            Given.Stopped().NobodyLeads().Job(Rewind, PermitKind.RewindDataDirectory)
        ),
        Of<Decision.CancelJob>(
            ReasonId.EndCancelJob,
            "The agent is asked to exit during a base backup",
            Given.EmptyDirectory().State(s => s.With(new() { ShutdownRequested = true })).Job(Copy)
        ),
        Of<Decision.CancelJob>(
            ReasonId.ComparisonPointless,
            "The leader is lost during a timeline comparison",
            Given.Replica().Loss().Job(new JobSpec.Compare(new(new("a"), "postgres://10.0.0.1:5432/a")))
        ),
        Of<Decision.CancelJob>(
            ReasonId.PrePromoteCalledOff,
            "PostgreSQL dies while the pre_promote script is running",
            Given.Stopped().LeadBy("b").WithLease(TimeSpan.Zero).Job(new JobSpec.PrePromote(["ask"], default, default))
        ),
        Of<Decision.CancelJob>(
            ReasonId.BootstrappedByAnother,
            "Another member becomes the leader while this node is bootstrapping",
            Given
                .EmptyDirectory()
                .State(s => s.With(new() { Operation = new Bootstrap().At(BootstrapStep.Making) }))
                .Job(new JobSpec.Bootstrap())
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.LeaderUnderRepair,
            "The leader key is written by hand while pg_rewind is running",
            Given.Stopped().WithLease(TimeSpan.Zero).LeadBy("b").Job(Rewind)
        ),
        Of<Decision.Wait>(
            ReasonId.JobRunning,
            "The agent is asked to exit during pg_rewind, which must not be interrupted",
            Given.Stopped().State(s => s.With(new() { ShutdownRequested = true })).Job(Rewind)
        ),
    ];
}
