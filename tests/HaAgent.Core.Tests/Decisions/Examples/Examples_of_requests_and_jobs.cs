using HaAgent.Core.Leadership;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using static HaAgent.Core.Tests.Decisions.Examples.Example;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>An operator waits for an answer, or a job is at work.</summary>
internal static class Examples_of_requests_and_jobs
{
    private static readonly JobSpec.Rewind Rewind = new(new(new("a"), "postgres://a:5432/postgres"));
    private static readonly JobSpec.BaseBackup Copy = new(Rewind.Leader, SourceLeads: true);

    private static readonly ScheduledRestart Tonight = new(Given.Today + TimeSpan.FromHours(20), default, null, "{}");

    public static readonly Example[] All =
    [
        Of<Decision.Admit>(
            ReasonId.RequestAdmitted,
            "An operator asks to read the local configuration again, while the store is silent",
            Given.Replica().StoreSilent().Asked(new OperatorRequest.Reload())
        ),
        Of<Decision.Admit>(
            ReasonId.PromiseAdmitted,
            "A leader without the store asks a replica to lead nowhere for a while, and the store is silent here too",
            Given
                .Replica()
                .Failsafe("a", "b", "c")
                .StoreSilent()
                .Asked(new OperatorRequest.Promise(new("a"), TimeSpan.FromSeconds(30)))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "A leader without the store asks a node that runs as primary",
            Given
                .Primary()
                .Failsafe("a", "b", "c")
                .Asked(new OperatorRequest.Promise(new("b"), TimeSpan.FromSeconds(30)))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "An operator withdraws a scheduled restart where none is scheduled",
            Given.Replica().Asked(new OperatorRequest.CancelRestart())
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "An operator schedules a restart under pause",
            Given.Replica().Paused().Asked(new OperatorRequest.ScheduleRestart(Tonight))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "An operator schedules a restart where one is scheduled",
            Given
                .Replica()
                .State(s => s.With(new() { ScheduledRestart = Tonight }))
                .Asked(new OperatorRequest.ScheduleRestart(Tonight))
        ),
        Of<Decision.Admit>(
            ReasonId.RequestAdmitted,
            "An operator schedules a restart while the store is silent",
            Given.Replica().StoreSilent().Asked(new OperatorRequest.ScheduleRestart(Tonight))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "An operator asks for a switchover while the store is silent",
            Given.Replica().StoreSilent().Asked(new OperatorRequest.Switchover(new("a"), new("b")))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "An operator asks for a new copy while nobody leads",
            Given.Replica().NobodyLeads().Asked(new OperatorRequest.Reinitialize(false, false))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "An operator asks the leader to make its copy anew",
            Given.Primary().Asked(new OperatorRequest.Reinitialize(true, false))
        ),
        Of<Decision.CancelJob>(
            ReasonId.ReinitCancelsJob,
            "An operator insists on a new copy while one is being made",
            Given.EmptyDirectory().Job(Copy).Asked(new OperatorRequest.Reinitialize(Force: true, false))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "An operator insists on a new copy during a rewind, which is not called off",
            Given.Stopped().Job(Rewind).Asked(new OperatorRequest.Reinitialize(Force: true, false))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "An operator asks for a restart where a parameter waits for it, and none does",
            Given.Replica().Asked(new OperatorRequest.Restart(new(null, 0, Pending: true), null))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "An operator asks for a restart of a paused primary without the key",
            Given
                .Primary()
                .Paused()
                .LeadBy("b")
                .WithAuthority(new NodeAuthority.None())
                .Asked(new OperatorRequest.Restart(default, null))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "An operator asks for a restart of a server that cannot be started as it is",
            Given
                .Stopped()
                .Directory(new DataDirectory.Foreign("no control file"))
                .Asked(new OperatorRequest.Restart(default, null))
        ),
        Of<Decision.Admit>(
            ReasonId.RequestAdmitted,
            "An operator asks for a restart of the leader",
            Given.Primary().Asked(new OperatorRequest.Restart(default, null))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "An operator asks for a switchover to c while the leader hands over to b",
            Given
                .Primary()
                .Job(new JobSpec.StopForHandOver(new("b"), false, false, default))
                .Asked(new OperatorRequest.Switchover(new("a"), new("c")))
        ),
        Of<Decision.Refuse>(
            ReasonId.RequestRefused,
            "An operator asks for a switchover away from a node that does not lead",
            Given.Primary().Asked(new OperatorRequest.Switchover(new("c"), new("b")))
        ),
        Of<Decision.AskPeers>(
            ReasonId.RequestCheckPeers,
            "An operator asks for a switchover to a member that has not been asked yet whether it can",
            Given.Primary().Asked(new OperatorRequest.Switchover(new("a"), new("b")))
        ),
        Of<Decision.Admit>(
            ReasonId.RequestAdmitted,
            "An operator asks for a switchover to a member that has just said that it is well",
            Given.Primary().Says("b", Given.Here.Value).Asked(new OperatorRequest.Switchover(new("a"), new("b")))
        ),
        Of<Decision.AnswerPermit>(
            ReasonId.PermitGranted,
            "A rewind asks leave to change the data directory and the leader is the running primary of this cluster",
            Given.Stopped().Job(Rewind, PermitKind.RewindDataDirectory)
        ),
        Of<Decision.AnswerPermit>(
            ReasonId.PermitRefused,
            "A rewind asks leave to change the data directory and nobody leads any more",
            Given.Stopped().NobodyLeads().Job(Rewind, PermitKind.RewindDataDirectory)
        ),
        Of<Decision.CancelJob>(
            ReasonId.EndCancelJob,
            "The agent is told to end during a base backup, which can be made again",
            Given.EmptyDirectory().State(s => s.With(new() { ShutdownRequested = true })).Job(Copy)
        ),
        Of<Decision.CancelJob>(
            ReasonId.ComparisonPointless,
            "The leader is lost while a replica compares its history with it: the replica may have to lead",
            Given.Replica().Loss().Job(new JobSpec.Compare(new(new("a"), "postgres://10.0.0.1:5432/a")))
        ),
        Of<Decision.CancelJob>(
            ReasonId.PrePromoteCalledOff,
            "PostgreSQL dies while the pre_promote script is asked: the key is not kept for its answer",
            Given.Stopped().LeadBy("b").WithLease(TimeSpan.Zero).Job(new JobSpec.PrePromote(["ask"], default, default))
        ),
        Of<Decision.CancelJob>(
            ReasonId.BootstrappedByAnother,
            "This node makes a new cluster, and a node that has data leads meanwhile: the new one is given up",
            Given
                .EmptyDirectory()
                .State(s => s.With(new() { Operation = new Bootstrap().At(BootstrapStep.Making) }))
                .Job(new JobSpec.Bootstrap())
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.LeaderUnderRepair,
            "The leader key is put here by hand while the data directory is being rewound: it is given back",
            Given.Stopped().WithLease(TimeSpan.Zero).LeadBy("b").Job(Rewind)
        ),
        Of<Decision.Wait>(
            ReasonId.JobRunning,
            "The agent is told to end during a rewind, which is left to finish: half of it is worse than none",
            Given.Stopped().State(s => s.With(new() { ShutdownRequested = true })).Job(Rewind)
        ),
    ];
}
