using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;
using static HaAgent.Core.Tests.Rules.Examples.RuleExample;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>Rule examples for a leader that is shut down cleanly, and for the election that follows.</summary>
internal static class CleanStopExamples
{
    public const ulong Checkpoint = 0x5000100;
    private const ulong CheckpointEnd = Checkpoint + 0x78;

    private static readonly RuleExample[] LeaderExamples =
    [
        Expect<JobSpec.SendWal>(
            ReasonId.SendingMissingWal,
            "The agent is exiting, and both members lack WAL",
            Exiting()
        ),
        Expect<JobSpec.SendWal>(
            ReasonId.SendingMissingWal,
            "The agent is exiting, and /sync lists neither member",
            Exiting().WithSyncStandbys(quorum: 0)
        ),
        Expect<JobSpec.SendWal>(
            ReasonId.SendingMissingWal,
            "The candidate of a manual failover lacks WAL of the stopped primary",
            WithHandover(new Switchover(new("b"), ForShutdown: false) { IsFailover = true })
        ),
        Expect<Decision.Wait>(
            ReasonId.HandoverAwaitsCandidate,
            "The transfer has taken longer than the confirmation timeout",
            Exiting(downSeconds: 10).WithJob(new JobSpec.SendWal([], default, Instant.Never))
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.HandoverConfirmed,
            "One member has all WAL, and the transfer to the other goes on",
            Exiting().WithPeer("b", CheckpointEnd).WithJob(new JobSpec.SendWal([], default, Instant.Never))
        ),
        Expect<Decision.Wait>(
            ReasonId.HandoverAwaitsCandidate,
            "A long transfer has just ended",
            Exiting(downSeconds: 10).AfterTransfer(secondsAgo: 0)
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.HandoverUnconfirmedAtShutdown,
            "No member has replayed the WAL that was sent",
            Exiting(downSeconds: 10).AfterTransfer(secondsAgo: 5)
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.HandoverUnconfirmedAtShutdown,
            "The members have responded only after the time for a transfer",
            Exiting(downSeconds: 20)
        ),
        Expect<JobSpec.SendWal>(
            ReasonId.SendingMissingWal,
            "The agent is asked to exit in the middle of a restart",
            StoppedForRestart()
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.ShutdownReleasingLock,
            "The agent is asked to exit in the middle of a restart, and has sent the missing WAL",
            StoppedForRestart().AfterTransfer(secondsAgo: 0)
        ),
    ];

    private static readonly RuleExample[] ElectionExamples =
    [
        Waits("The replica lacks the last byte", Election(Checkpoint - 1)),
        Waits("The replica lacks WAL, and has never seen a leader", Election(Checkpoint - 1).Restarted()),
        Waits("The replica is past the final LSN on an earlier timeline", Election(CheckpointEnd, finalTimeline: 2)),
        Waits(
            "The replica lacks WAL, and another member has failed before its promotion",
            Election(Checkpoint - 1).WithCluster(c => c with { Timelines = c.Timelines with { Highest = new(2) } })
        ),
        Waits(
            "The restarted candidate of a switchover lacks WAL",
            Election(Checkpoint - 1).Restarted().WithFailoverRequest("a", "b")
        ),
        Acquires("The replica has reached the final LSN of a clean stop", Election(Checkpoint)),
        Acquires(
            "The synchronous standby lacks the shutdown checkpoint",
            Election(Checkpoint - 1).WithSyncStandbys(quorum: 0, "b")
        ),
        Acquires(
            "The clean stop was on an earlier timeline",
            Election(Checkpoint - 1)
                .Restarted()
                .With(v => v with { Postgres = v.Postgres with { Sql = v.Sql()! with { Timeline = new(2) } } })
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsRequestedCandidate,
            "A manual failover names a replica that lacks WAL of a cleanly stopped leader",
            Election(Checkpoint - 1).WithFailoverRequest("", "b")
        ),
    ];

    public static readonly RuleExample[] All = [.. LeaderExamples, .. ElectionExamples];

    /// <summary>Builds a leader whose agent is exiting, and whose members lack the end of its WAL.</summary>
    public static Given Exiting(int downSeconds = 2) =>
        WithHandover(new Switchover(default, ForShutdown: true), downSeconds)
            .WithState(s => s.With(new() { IsShutdownRequested = true }));

    /// <summary>Builds a leader that is asked to exit when its primary has already been shut down.</summary>
    public static Given StoppedForRestart() =>
        StoppedLeader()
            .With(v => v with { Postgres = v.Postgres with { Process = new ServerProcess.None(Given.Now) } })
            .WithState(s => s.With(new() { IsShutdownRequested = true }));

    public static Given AfterTransfer(this Given given, int secondsAgo) =>
        given.AfterJob(
            new JobSpec.SendWal([], default, Given.Now),
            new JobResult.Done(),
            Given.Now - TimeSpan.FromSeconds(secondsAgo)
        );

    private static RuleExample Waits(string situation, Given given) =>
        Expect<Decision.Wait>(ReasonId.BehindStoppedLeader, situation, given);

    private static RuleExample Acquires(string situation, Given given) =>
        Expect<Decision.AcquireLock>(ReasonId.AcquiringAsBestCandidate, situation, given);

    private static Given WithHandover(Switchover handover, int downSeconds = 2)
    {
        var shutDownAt = Given.Now - TimeSpan.FromSeconds(downSeconds);
        var confirming = handover.WithStep(SwitchoverStep.Confirming).WithShutdown(shutDownAt, new(Checkpoint), new(1));
        return StoppedLeader()
            .WithState(s =>
                s.With(new() { Procedure = confirming with { ShutdownCheckpointEnd = new(CheckpointEnd) } })
            );
    }

    private static Given StoppedLeader() =>
        Given
            .Stopped("a")
            .WithLease(TimeSpan.Zero)
            .WithDirectory(
                Given.Stopped().Build().Directory()! with
                {
                    State = ControlState.ShutDown,
                    HasStandbySignal = false,
                    Checkpoint = new(new(1), new(Checkpoint)),
                    WalEnd = new(new(1), new(CheckpointEnd)),
                }
            )
            .WithCluster(c => c with { Members = [.. c.Members.Select(member => member with { WalKey = "key" })] })
            .WithAllPeersPolled();

    /// <summary>Builds the view of <c>b</c> after the agent of <c>a</c> has exited.</summary>
    private static Given Election(ulong position, uint finalTimeline = 1) =>
        Given
            .Replica()
            .Running(inRecovery: true, position)
            .WithLeaderLost(LockEndCause.Released)
            .WithUnreachablePeer("a")
            .WithPeer("c", Given.DefaultLsn.Value)
            .WithCluster(c =>
                c with
                {
                    Status = c.Status with
                    {
                        Optime = new(Checkpoint),
                        FinalTimeline = new(finalTimeline),
                        CleanStop = new(new("a"), new(finalTimeline)),
                    },
                }
            );

    private static Given Restarted(this Given given) =>
        given.WithState(s => s with { Dcs = s.Dcs.WithoutFormerLeader() });
}
