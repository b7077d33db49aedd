using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Requests;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;
using static HaAgent.Core.Tests.Rules.Examples.RuleExample;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>Rule examples for a server that hangs or cannot take writes.</summary>
internal static class WriteFaultExamples
{
    private static readonly ulong Position = Given.DefaultLsn.Value;

    public static readonly RuleExample[] All =
    [
        Expect<Decision.Wait>(
            ReasonId.Leading,
            "The write probe has failed only twice",
            Given.Primary().WithWriteFault(WriteFault.NoResponse, seconds: 2)
        ),
        Expect<Decision.Wait>(
            ReasonId.WriteFaultAwaitsTimeout,
            "The disk has been full for less than ttl",
            Given.Primary().WithWriteFault(WriteFault.DiskFull, seconds: 29).WithAllPeersPolled()
        ),
        Expect<Decision.Wait>(
            ReasonId.WriteFaultAwaitsTimeout,
            "The disk has been full for ttl, and unwritable_timeout is longer",
            Overdue()
                .WithAllPeersPolled()
                .WithSettings(s => s with { StepDown = new() { Timeout = TimeSpan.FromSeconds(31) } })
        ),
        Expect<Decision.PollPeers>(ReasonId.WriteFaultPollingCandidates, "The disk has been full for ttl", Overdue()),
        Expect<Decision.Fence>(
            ReasonId.WriteFaultTimedOut,
            "The disk has been full for ttl, and a replica is healthy",
            Overdue().WithAllPeersPolled()
        ),
        Expect<Decision.Fence>(
            ReasonId.WriteFaultTimedOut,
            "The standby leader's server has not responded for ttl",
            Given
                .Replica()
                .WithLeader("b")
                .WithLease(TimeSpan.Zero)
                .InStandbyCluster()
                .NotResponding()
                .WithWriteFault(WriteFault.NoResponse)
                .WithAllPeersPolled()
        ),
        Expect<Decision.Fence>(
            ReasonId.WriteFaultTimedOut,
            "The leader's server is stopped, and its start would hang",
            StoppedLeader().WithWriteFault(WriteFault.DiskHung, seconds: 3).WithAllPeersPolled()
        ),
        Expect<Decision.Wait>(
            ReasonId.JobRunning,
            "The disk has been full for ttl, and the stopped leader is still sending its WAL",
            SendingWal(WriteFault.DiskFull)
        ),
        Expect<Decision.Fence>(
            ReasonId.WriteFaultTimedOut,
            "The disk hangs while the stopped leader is sending its WAL",
            SendingWal(WriteFault.DiskHung)
        ),
        Expect<Decision.Wait>(
            ReasonId.WriteFaultFailoverDisabled,
            "The disk is full, and unwritable_timeout is off",
            Overdue().WithAllPeersPolled().WithSettings(s => s with { StepDown = new() { IsEnabled = false } })
        ),
        Expect<Decision.Wait>(
            ReasonId.WriteFaultInPause,
            "The disk is full during a pause",
            Overdue().WithAllPeersPolled().Paused()
        ),
        Expect<Decision.Wait>(
            ReasonId.WriteProbeFailed,
            "The disk is full, and the lease has expired during a pause",
            Overdue().Paused().WithAuthority(new WriteAuthority.None())
        ),
        Expect<Decision.Fence>(
            ReasonId.RestartingHungServer,
            "The primary hangs 299 s after the last voluntary failover",
            AfterFailover(HungPrimary(), seconds: 299)
        ),
        Expect<Decision.Fence>(
            ReasonId.WriteFaultTimedOut,
            "The primary hangs 300 s after the last voluntary failover",
            AfterFailover(HungPrimary(), seconds: 300)
        ),
        Expect<Decision.Fence>(
            ReasonId.WriteFaultTimedOut,
            "The disk is full within the minimum interval, and a restart would not help",
            AfterFailover(Overdue(), seconds: 1)
        ),
        Expect<Decision.Fence>(
            ReasonId.WriteFaultTimedOut,
            "Within the minimum interval, the hang has returned after each of two restarts",
            AfterRestart(AfterFailover(HungPrimary(), seconds: 1), recurrences: 1, seconds: 35)
        ),
        Expect<Decision.Fence>(
            ReasonId.RestartingHungServer,
            "The primary hangs, and the only reachable replica lags too much",
            HungPrimary().WithPeer("b", 0x1000000).WithUnreachablePeer("c")
        ),
        Expect<Decision.Wait>(
            ReasonId.WriteFaultAwaitsRestart,
            "The primary has hung for less than ttl minus loop_wait",
            Given.Primary().NotResponding().WithWriteFault(WriteFault.NoResponse, seconds: 19)
        ),
        Expect<Decision.PollPeers>(
            ReasonId.WriteFaultPollingCandidates,
            "The primary has not responded for ttl minus loop_wait",
            Given.Primary().NotResponding().WithWriteFault(WriteFault.NoResponse, seconds: 20)
        ),
        Expect<Decision.Wait>(
            ReasonId.WriteFaultAwaitsRestart,
            "The primary serves its open sessions, and has accepted no new one for less than ttl",
            Given.Primary().WithWriteFault(WriteFault.NoResponse, seconds: 29)
        ),
        Expect<Decision.Wait>(
            ReasonId.WriteFaultAwaitsRestart,
            "The primary responds, and its WAL has stalled for less than ttl",
            Given.Primary().WithWriteFault(WriteFault.WalStalled, seconds: 29)
        ),
        Expect<Decision.Fence>(
            ReasonId.RestartingHungServer,
            "The WAL receiver has hung for ttl",
            HungReplica(seconds: 30)
        ),
        Expect<Decision.Wait>(
            ReasonId.Following,
            "The WAL receiver has hung for less than ttl",
            HungReplica(seconds: 29)
        ),
        Expect<Decision.Wait>(
            ReasonId.Following,
            "The WAL receiver hangs during a pause",
            HungReplica(seconds: 30).Paused()
        ),
        Expect<Decision.Wait>(
            ReasonId.Following,
            "The hang has returned after each of three restarts, and has lasted for less than twice ttl",
            AfterRestart(HungReplica(seconds: 59), recurrences: 2, seconds: 65)
        ),
        Expect<Decision.Fence>(
            ReasonId.RestartingHungServer,
            "The hang has returned after each of three restarts, and has lasted for twice ttl",
            AfterRestart(HungReplica(seconds: 60), recurrences: 2, seconds: 65)
        ),
        Expect<Decision.Fence>(
            ReasonId.RestartingHungServer,
            "A replica hangs long after a series of restarts",
            AfterRestart(HungReplica(seconds: 30), recurrences: 5, seconds: 100)
        ),
        Expect<Decision.Wait>(
            ReasonId.Following,
            "The disk of a replica is full",
            Given.Replica().WithWriteFault(WriteFault.DiskFull)
        ),
        Expect<Decision.Fence>(
            ReasonId.RestartingHungServer,
            "The cluster has no leader, and a hung replica cannot report its position",
            Candidate().NotResponding().WithWriteFault(WriteFault.NoResponse, seconds: 3)
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsBestCandidate,
            "The WAL receiver of the candidate with the most WAL hangs",
            Candidate().WithWriteFault(WriteFault.RecoveryHung).WithPeer("c", Position - 8)
        ),
        Expect<JobSpec.StopForRestart>(
            ReasonId.CompletingShutdown,
            "A smart shutdown of the primary waits for a client",
            Given.Primary().WithWriteFault(WriteFault.ShuttingDown, seconds: 3)
        ),
        Expect<JobSpec.StopForHandover>(
            ReasonId.SwitchoverStoppingPrimary,
            "An operator fails over within the minimum interval",
            AfterFailover(Given.Primary().WithWriteFault(WriteFault.NoResponse, seconds: 3), seconds: 1)
                .WithFailoverRequest("", "b")
        ),
        Expect<Decision.Wait>(
            ReasonId.WriteFaultWithoutCandidate,
            "The replicas have the same fault",
            WithFaultyPeer(WithFaultyPeer(Overdue(), "b", Position), "c", Position)
        ),
        Expect<Decision.Wait>(
            ReasonId.WriteFaultWithoutCandidate,
            "The replica that would win has the same fault",
            WithFaultyPeer(Overdue(), "b", Position + 8).WithAllPeersPolled()
        ),
        Expect<Decision.Wait>(
            ReasonId.WriteFaultWithoutCandidate,
            "The only reachable replica lags too much",
            WithStoppedPeer(Overdue().WithPeer("b", 0x1000000), "c")
        ),
        Expect<Decision.Wait>(
            ReasonId.WriteFaultWithoutCandidate,
            "Only the asynchronous standby is healthy",
            WithStoppedPeer(Overdue().WithSyncStandbys(quorum: 0, "b"), "b").WithAllPeersPolled()
        ),
        Expect<Decision.Wait>(
            ReasonId.WriteFaultWithoutCandidate,
            "Too few quorum standbys respond for an election",
            WithStoppedPeer(Overdue().WithSyncStandbys(quorum: 1, "b", "c"), "b").WithAllPeersPolled()
        ),
        Expect<Decision.Fence>(
            ReasonId.WriteFaultTimedOut,
            "No replica can be polled, but their member keys show that they are healthy",
            Overdue().WithUnreachablePeer("b").WithUnreachablePeer("c")
        ),
        Expect<Decision.Wait>(
            ReasonId.WriteFaultWithoutCandidate,
            "No replica can be polled, and this node has already stepped down within the minimum interval",
            AfterFailover(Overdue().WithUnreachablePeer("b").WithUnreachablePeer("c"), seconds: 1, leader: "a")
        ),
        Expect<Decision.Fence>(
            ReasonId.WriteFaultTimedOut,
            "No replica can be polled, and another leader has stepped down within the minimum interval",
            AfterFailover(Overdue().WithUnreachablePeer("b").WithUnreachablePeer("c"), seconds: 1)
        ),
        Expect<Decision.Fence>(
            ReasonId.WriteFaultTimedOut,
            "Both quorum standbys respond",
            Overdue().WithSyncStandbys(quorum: 1, "b", "c").WithAllPeersPolled()
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.SteppedDown,
            "The server has been fenced because its disk is full",
            SteppingDown().WithWriteFault(WriteFault.DiskFull).WithAllPeersPolled()
        ),
        Expect<JobSpec.StartPrimary>(
            ReasonId.RestartAfterCrash,
            "A hung server has been fenced, and no candidate is known to have all WAL",
            SteppingDown().WithAllPeersPolled()
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.SteppedDown,
            "No candidate is known to have all WAL, and the hang has returned after each of two restarts",
            AfterRestart(SteppingDown().WithAllPeersPolled(), recurrences: 2, seconds: 0)
        ),
        Expect<JobSpec.StartPrimary>(
            ReasonId.RestartAfterCrash,
            "The candidates have failed while the server was being fenced",
            SteppingDown().WithUnreachablePeer("a").WithUnreachablePeer("c")
        ),
        Expect<Decision.Wait>(
            ReasonId.JobRunning,
            "A start is blocked on the disk, and the lease is due for renewal",
            BlockedStart().WithLease(TimeSpan.FromSeconds(11))
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.SteppedDown,
            "A start is blocked on the disk, and the lease has expired",
            BlockedStart().WithAuthority(new WriteAuthority.None())
        ),
        Expect<Decision.Wait>(
            ReasonId.SteppingDown,
            "The server has been fenced, and its WAL has not been read yet",
            WithWalUnread(SteppingDown())
        ),
        Expect<JobSpec.StartPrimary>(
            ReasonId.HandoverStopFailed,
            "A hung server was killed in a switchover, and no candidate is known to have all WAL",
            AfterFailedStop(isFailover: false)
        ),
        Expect<Decision.ClearFailoverRequest>(
            ReasonId.SwitchoverWouldLoseWal,
            "The disk has failed in the shutdown for a switchover, and no candidate is known to have all WAL",
            AfterFailedStop(isFailover: false).WithWriteFault(WriteFault.DiskFailed).WithFailoverRequest("a", "c")
        ),
        Expect<Decision.ClearFailoverRequest>(
            ReasonId.SwitchoverWouldLoseWal,
            "A switchover is requested, the disk has failed, and the candidate lacks WAL",
            OnFailedDisk(Position - 1).WithFailoverRequest("a", "b")
        ),
        Expect<Decision.ClearFailoverRequest>(
            ReasonId.SwitchoverWouldLoseWal,
            "A switchover is requested, the disk hangs, and the end of the WAL is unknown",
            Given
                .Primary()
                .WithWriteFault(WriteFault.DiskHung, seconds: 3)
                .NotResponding()
                .WithAllPeersPolled()
                .WithFailoverRequest("a", "b")
        ),
        Expect<Decision.RejectRequest>(
            ReasonId.RequestRejected,
            "A switchover arrives, the disk has failed, and the candidate lacks WAL",
            OnFailedDisk(Position - 1).WithRestRequest(new OperatorRequest.Switchover(new("a"), new("b")))
        ),
        Expect<JobSpec.StopForHandover>(
            ReasonId.SwitchoverStoppingPrimary,
            "A switchover is requested, the disk has failed, and the candidate has all WAL",
            OnFailedDisk(Position).WithFailoverRequest("a", "b")
        ),
        Expect<JobSpec.StopForHandover>(
            ReasonId.SwitchoverStoppingPrimary,
            "A manual failover is requested, the disk has failed, and the candidate lacks WAL",
            OnFailedDisk(Position - 1).WithFailoverRequest("", "b")
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.SteppedDown,
            "A hung server was killed in a manual failover",
            AfterFailedStop(isFailover: true)
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.SteppedDown,
            "The disk is full, and the candidate of a manual failover has not confirmed the final LSN",
            StoppedLeader()
                .WithWriteFault(WriteFault.DiskFull)
                .WithState(s =>
                    s.With(
                        new()
                        {
                            Procedure = new Switchover(new("c"), ForShutdown: false) { IsFailover = true }
                                .WithStep(SwitchoverStep.Confirming)
                                .WithShutdown(Given.Now - TimeSpan.FromSeconds(6), Given.DefaultLsn, new(1)),
                        }
                    )
                )
        ),
        Expect<Decision.KillServer>(
            ReasonId.ShutdownHangs,
            "The server has hung for 10 s and is being restarted",
            Given
                .Primary()
                .WithWriteFault(WriteFault.NoResponse, seconds: 10)
                .WithJob(new JobSpec.StopForRestart(Checkpoint: true))
        ),
        Expect<Decision.Wait>(
            ReasonId.JobRunning,
            "The server has hung for 9 s and is being restarted",
            Given
                .Primary()
                .WithWriteFault(WriteFault.NoResponse, seconds: 9)
                .WithJob(new JobSpec.StopForRestart(Checkpoint: true))
        ),
        Expect<Decision.Wait>(
            ReasonId.KilledProcessesRemain,
            "The leader's processes were killed in a restart 4 s ago and have not exited yet",
            KilledLeader(seconds: 4).WithJob(new JobSpec.StopForRestart(Checkpoint: true))
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.KilledProcessesRemain,
            "The leader's killed processes have not exited for 5 s",
            KilledLeader(seconds: 5)
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.KilledProcessesRemain,
            "The leader's killed processes have not exited for 1 s, and the disk hangs",
            KilledLeader(seconds: 1).WithWriteFault(WriteFault.DiskHung)
        ),
        Expect<Decision.Wait>(
            ReasonId.KilledProcessesRemain,
            "A former leader's killed processes cannot exit",
            Given.Primary().Killed().WithLeader("b")
        ),
        Expect<Decision.Exit>(
            ReasonId.KilledProcessesRemain,
            "The agent is exiting, and the killed processes cannot exit",
            Given.Replica().Killed().WithState(s => s.With(new() { IsShutdownRequested = true }))
        ),
        Expect<Decision.Wait>(
            ReasonId.PeerIsHealthier,
            "The disk of a candidate is full, and another one has as much WAL",
            Candidate().WithWriteFault(WriteFault.DiskFull).WithPeer("c", Position)
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsBestCandidate,
            "The disk of a candidate is full, and the other one has less WAL",
            Candidate().WithWriteFault(WriteFault.DiskFull).WithPeer("c", Position - 8)
        ),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsBestCandidate,
            "A candidate with a higher priority has a write fault",
            Candidate()
                .WithPeer(
                    "c",
                    Position,
                    tags: t => t with { FailoverPriority = 9 },
                    change: peer => peer with { HasWriteFault = true }
                )
        ),
    ];

    private static Given Overdue() => Given.Primary().WithWriteFault(WriteFault.DiskFull);

    private static Given HungPrimary() => Given.Primary().WithWriteFault(WriteFault.NoResponse);

    private static Given HungReplica(int seconds) => Given.Replica().WithWriteFault(WriteFault.RecoveryHung, seconds);

    private static Given AfterRestart(Given given, int recurrences, int seconds) =>
        given.WithState(s => s.Apply(new HungServerFenced(Given.Now - TimeSpan.FromSeconds(seconds), recurrences)));

    private static Given KilledLeader(int seconds)
    {
        var given = Given.Primary().Killed();
        var earlier = given.Build() with { At = Given.Now - TimeSpan.FromSeconds(seconds) };
        return given.WithState(_ => StateAfter.Readings(earlier));
    }

    private static Given StoppedLeader()
    {
        var given = Given.Stopped().WithLeader("b").WithLease(TimeSpan.Zero);
        var directory = (DataDirectory.Initialized)given.Build().Postgres.Directory;
        return given.WithDirectory(directory with { State = ControlState.InProduction, HasStandbySignal = false });
    }

    private static Given SteppingDown() => StoppedLeader().WithState(s => s.Apply(new StepDownStarted(Given.Now)));

    private static Given BlockedStart() =>
        SteppingDown().WithJob(new JobSpec.StartPrimary(Given.Now, TimeSpan.FromMinutes(5), JobSpec.StartAsPrimary));

    private static Given WithWalUnread(Given given) =>
        given.WithDirectory((DataDirectory.Initialized)given.Build().Postgres.Directory with { WalEnd = null });

    private static Given OnFailedDisk(ulong candidatePosition) =>
        Given.Primary().WithWriteFault(WriteFault.DiskFailed, seconds: 3).WithPeer("b", candidatePosition);

    private static Given AfterFailedStop(bool isFailover)
    {
        var handover = new Switchover(new("c"), ForShutdown: false) { IsFailover = isFailover };
        return SteppingDown()
            .WithAllPeersPolled()
            .WithState(s => s.With(new() { Procedure = handover.WithStep(SwitchoverStep.StopFailed) }));
    }

    private static Given Candidate() => Given.Replica().WithLeaderLost().WithUnreachablePeer("a");

    private static Given AfterFailover(Given given, int seconds, string leader = "c") =>
        given
            .WithAllPeersPolled()
            .WithState(s =>
                s.With(
                    new()
                    {
                        LastVoluntaryFailover = new(new(5), Given.Now - TimeSpan.FromSeconds(seconds), new(leader)),
                    }
                )
            );

    private static Given WithStoppedPeer(Given given, string name) =>
        given.WithUnreachablePeer(name, PeerFailure.NoPosition);

    private static Given WithFaultyPeer(Given given, string name, ulong position) =>
        given.WithPeer(name, position, change: peer => peer with { HasWriteFault = true });

    private static Given SendingWal(WriteFault fault) =>
        StoppedLeader()
            .WithWriteFault(fault)
            .WithJob(new JobSpec.SendWal([new(new(new("b"), "http://b:8008"), "key", default)], default, Instant.Never))
            .WithAllPeersPolled();
}
