using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Repair;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;
using static HaAgent.Core.Tests.Rules.Examples.RuleExample;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>Rule examples for the choice between crash recovery and a handover after a crash of the primary.</summary>
internal static class CrashHandoverExamples
{
    private const ulong Mebibyte = 1 << 20;
    private const ulong Final = 1000 * Mebibyte;

    public static readonly RuleExample[] All =
    [
        Expect<Decision.PollPeers>(ReasonId.CrashHandoverPolling, "Crash recovery would be slow", Crashed()),
        Expect<Decision.Wait>(
            ReasonId.CrashHandoverPolling,
            "One candidate has all WAL, and the other has not responded yet",
            Crashed().WithStandby("b", Final).WithState(s => s.With(new() { PollingSince = Given.Now }))
        ),
        Expect<Decision.PollPeers>(
            ReasonId.CrashHandoverPolling,
            "No candidate has responded to the first poll in time",
            BothTimedOut(sincePoll: TimeSpan.FromSeconds(0.5))
        ),
        InPlace(
            "No candidate has responded to the second poll either",
            BothTimedOut(sincePoll: TimeSpan.FromSeconds(2.5))
        ),
        Expect<Decision.ReleaseLock>(ReasonId.CrashHandoverConfirmed, "Both candidates have all WAL", Covered()),
        Expect<Decision.ReleaseLock>(
            ReasonId.CrashHandoverConfirmed,
            "A Patroni member has all WAL, and the other member is down",
            Crashed().WithStandby("b", Final).WithUnreachablePeer("c").WithPatroniMembers()
        ),
        Expect<JobSpec.SendWal>(ReasonId.SendingMissingWal, "Both candidates lack some WAL", Behind()),
        Expect<JobSpec.SendWal>(
            ReasonId.SendingMissingWal,
            "One candidate has all WAL, and the other lacks some",
            Covered().WithStandby("c", Final - 8)
        ),
        Expect<JobSpec.SendWal>(
            ReasonId.SendingMissingWal,
            "The synchronous standby lacks WAL that another standby has",
            Behind().WithStandby("c", Final).WithSyncStandbys(0, "b")
        ),
        Expect<JobSpec.SendWal>(
            ReasonId.SendingMissingWal,
            "primary_start_timeout is 0, and the candidates lack some WAL",
            Behind().WithStartTimeout(0)
        ),
        Expect<Decision.PollPeers>(
            ReasonId.CrashHandoverPolling,
            "WAL has been sent since the last poll",
            Behind().AfterTransfer(new JobResult.Done(), Given.Now + TimeSpan.FromMilliseconds(10))
        ),
        Expect<Decision.Wait>(
            ReasonId.CrashHandoverPolling,
            "The candidates have not replayed the WAL that was sent",
            Behind().AfterTransfer(new JobResult.Done(), Given.Now)
        ),
        Expect<Decision.Wait>(
            ReasonId.CrashHandoverPolling,
            "The candidate with the higher priority has not replayed the WAL that was sent",
            PreferredIsBehind()
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.CrashHandoverConfirmed,
            "The candidate with the higher priority has not replayed the WAL in time",
            PreferredIsBehind().With(view => view with { At = view.At + TimeSpan.FromSeconds(0.5) })
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.CrashHandoverConfirmed,
            "The transfer has failed for only one of the candidates",
            Behind().WithStandby("b", Final).AfterTransfer(new JobResult.Failed("c is down"), Given.Now)
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.CrashHandoverConfirmed,
            "The primary was promoted a minute before the crash",
            Covered().PromotedAgo(TimeSpan.FromMinutes(1))
        ),
        InPlace(
            "Little WAL must be replayed",
            Crashed(redoMebibytes: 20).WithStandby("b", Final).WithStandby("c", Final)
        ),
        InPlace(
            "Little WAL must be replayed, and few files must be flushed",
            Crashed(redoMebibytes: 20, dataFiles: 2000).WithStandby("b", Final).WithStandby("c", Final)
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.CrashHandoverConfirmed,
            "No WAL must be replayed, but many files must be flushed",
            Crashed(redoMebibytes: 0, dataFiles: 50_000).WithStandby("b", Final).WithStandby("c", Final)
        ),
        Expect<JobSpec.SendWal>(
            ReasonId.SendingMissingWal,
            "Many files must be flushed, and the candidates lack more than half of the little WAL",
            Crashed(redoMebibytes: 1, dataFiles: 50_000)
                .WithStandby("b", Final - Mebibyte)
                .WithStandby("c", Final - Mebibyte)
        ),
        InPlace("primary_start_timeout is set", Covered().WithStartTimeout(300)),
        InPlace("The primary has crashed right after its promotion", Covered().PromotedAgo(TimeSpan.FromSeconds(3))),
        InPlace("The agent stopped the server", Covered().WithState(s => s.With(new() { IsStopExpected = true }))),
        InPlace("The agent has restarted since the crash", Covered().WithLockOrigin(LockOrigin.Inherited)),
        InPlace("The DCS is unavailable after a crash", Covered().WithDcsUnavailable()),
        InPlace("The candidates lack WAL and run Patroni", Behind().WithPatroniMembers()),
        InPlace("The transfer has failed", Behind().AfterTransfer(new JobResult.Failed("HTTP 401"), Given.Now)),
        InPlace(
            "The WAL that was sent has not been replayed in time",
            Behind().AfterTransfer(new JobResult.Done(), Given.Now).StoppedAgo(TimeSpan.FromSeconds(5))
        ),
        InPlace("The only candidate lacks too much WAL", OnlyCandidate(Final - (65 * Mebibyte))),
        Expect<Decision.ReleaseLock>(
            ReasonId.PeerHasMoreWal,
            "The only candidate is beyond the local WAL of the crashed primary",
            OnlyCandidate(Final + 8)
        ),
        InPlace("The only candidate is on another timeline", OnlyCandidate(Final, b => b with { Timeline = new(2) })),
        InPlace("The only candidate has as much to replay", OnlyCandidate(Final, Delayed)),
        InPlace(
            "The only candidate lacks WAL and has paused replay",
            OnlyCandidate(Final - 8, b => b with { ReplayPaused = true })
        ),
        InPlace("Only an asynchronous standby is up", OnlyCandidate(Final).WithSyncStandbys(0, "c")),
        InPlace(
            "Too few Patroni members are up for a quorum",
            OnlyCandidate(Final).WithSyncStandbys(1, "b", "c").WithPatroniMembers()
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.CrashHandoverConfirmed,
            "Only one quorum standby is up, and has all WAL of the crashed primary",
            OnlyCandidate(Final).WithSyncStandbys(1, "b", "c")
        ),
        InPlace(
            "A delayed standby with a higher priority would win the election",
            Covered().WithStandby("c", Final, c => Delayed(c) with { Tags = c.Tags with { FailoverPriority = 9 } })
        ),
        InPlace("The primary has a slot that is not configured", Covered().WithSlotsOnDisk("barman")),
        InPlace("No candidate has a copy of a permanent logical slot", Covered().WithLogicalSlotOnlyOnPrimary()),
        InPlace(
            "In strict mode, the successor would have no synchronous standby",
            Covered()
                .WithSyncStandbys(0, "b")
                .WithSettings(s => s with { Sync = s.Sync with { IsStrict = true } })
                .WithCluster(c => c with { Members = c.Members.RemoveAt(2) })
        ),
        Expect<Decision.PollPeers>(ReasonId.CrashHandoverPolling, "A backend has crashed", Recovering()),
        Expect<JobSpec.Stop>(
            ReasonId.CrashHandoverStoppingRecovery,
            "A backend has crashed, and a candidate can take over",
            Recovering().WithStandby("b", Final - 8).WithUnreachablePeer("c")
        ),
        Expect<Decision.Wait>(
            ReasonId.StartingAsPrimary,
            "A backend has crashed, and no candidate is up",
            Recovering().WithUnreachablePeer("b").WithUnreachablePeer("c")
        ),
        Expect<Decision.Wait>(
            ReasonId.PeerHasLessToReplay,
            "An equal candidate has replayed much more WAL",
            Given
                .Replica("b")
                .Running(inRecovery: true, Final)
                .With(ReplayFarBehind)
                .WithLeaderLost(LockEndCause.Released)
                .WithUnreachablePeer("a", PeerFailure.NoPosition)
                .WithStandby("c", Final)
        ),
        Expect<JobSpec.StartReplica>(
            ReasonId.StartAsReplica,
            "The new leader's timeline begins at the final LSN of the crashed primary",
            Given
                .Stopped("b")
                .WithDirectory(CreateDirectory(redoMebibytes: 500))
                .WithSettings(s => s with { UsePgRewind = true })
                .WithState(s => s.With(new() { Rewind = RewindState.CheckDue }))
                .WithCluster(c =>
                    c with
                    {
                        History = [new(new(1), new(Final), "no recovery target specified", null, null)],
                        Members = [.. c.Members.Select(member => member with { Timeline = new(2) })],
                    }
                )
        ),
        Expect<Decision.PollPeers>(
            ReasonId.WriteFaultPollingCandidates,
            "The start after a crash has failed",
            Crashed().AfterFailedStart()
        ),
        Expect<JobSpec.SendWal>(
            ReasonId.SendingMissingWal,
            "The start has failed, and the candidates lack much WAL",
            FarBehind().AfterFailedStart()
        ),
        Expect<JobSpec.SendWal>(
            ReasonId.SendingMissingWal,
            "The start has failed after a transfer that ran out of time",
            FarBehind()
                .AfterJob(new JobSpec.SendWal([], default, Given.Now), new JobResult.Failed("timed out"), Given.Now)
                .AfterFailedStart()
        ),
        Expect<JobSpec.SendWal>(
            ReasonId.SendingMissingWal,
            "primary_start_timeout is 0, and the candidates lack much WAL",
            FarBehind().WithStartTimeout(0)
        ),
        Expect<Decision.Wait>(
            ReasonId.SteppingDown,
            "The start has failed, and the candidates are replaying the WAL that was sent",
            FarBehind().AfterFailedStart().AfterTransfer(new JobResult.Done(), Given.Now)
        ),
        Expect<Decision.Wait>(
            ReasonId.SteppingDown,
            "The start has failed, and a candidate still advances a minute after the transfer",
            SentLongAgo().With(view => view with { State = view.State.Apply(new Observed(view)) })
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.StartFailedAsLeader,
            "The start has failed, and no candidate replays the WAL that was sent",
            SentLongAgo()
        ),
        Expect<Decision.ReleaseLock>(
            ReasonId.StartFailedAsLeader,
            "The start has failed, and the candidates have all WAL",
            Covered().AfterFailedStart()
        ),
        Expect<JobSpec.CheckDivergence>(
            ReasonId.CheckingDivergence,
            "The replica waits for an incomplete record at the switch point",
            AwaitingIncompleteRecord()
        ),
        Expect<JobSpec.CheckDivergence>(
            ReasonId.CheckingDivergence,
            "The replica has reached an incomplete record just after a comparison",
            AwaitingIncompleteRecord().AfterComparison(isSwitchPrepared: false, isForRecord: false)
        ),
        Expect<JobSpec.Stop>(
            ReasonId.SkippingIncompleteRecord,
            "The comparison has prepared the switch past an incomplete record",
            AwaitingIncompleteRecord().AfterComparison(isSwitchPrepared: true)
        ),
        Expect<Decision.Wait>(
            ReasonId.Following,
            "The comparison has just failed to prepare the switch past an incomplete record",
            AwaitingIncompleteRecord().AfterComparison(isSwitchPrepared: false)
        ),
    ];

    internal static Given AwaitingIncompleteRecord() =>
        Given
            .Replica("b")
            .Running(inRecovery: true, Final - 8)
            .WithCluster(c => c with { History = [new(new(1), new(Final - 8), "", null, null)] })
            .With(view =>
                view with
                {
                    Postgres = view.Postgres with
                    {
                        Sql = (SqlReading.Answered)view.Postgres.Sql with
                        {
                            Received = new(Final),
                            ReplicationState = ReplicationState.None,
                        },
                    },
                }
            );

    private static Given AfterComparison(this Given given, bool isSwitchPrepared, bool isForRecord = true)
    {
        var facts = new DivergenceFacts
        {
            Local = new(new(1), new(Final - 8)),
            LocalInRecovery = true,
            LeaderTimeline = new(2),
            LeaderHistory = [new(new(1), new(Final - 8), "", null, null)],
            IsTimelineSwitchPrepared = isSwitchPrepared,
        };
        var job = new JobSpec.CheckDivergence(new(new("a"), "")) { IsForIncompleteRecord = isForRecord };
        return given.AfterJob(job, new JobResult.DivergenceChecked(facts), Given.Now);
    }

    private static RuleExample InPlace(string situation, Given given) =>
        Expect<JobSpec.StartPrimary>(ReasonId.RestartAfterCrash, situation, given);

    private static DataDirectory.Initialized CreateDirectory(long redoMebibytes, int dataFiles = 0) =>
        new(
            Given.SystemId,
            ControlState.InProduction,
            new(new(1), Given.DefaultLsn),
            HasStandbySignal: false,
            HasBackupLabel: false,
            IsUnfinished: false
        )
        {
            WalEnd = new(new(1), new(Final)),
            CrashedWal = new(new(new(1), new(Final)), ByteCount.FromMebibytes(redoMebibytes)) { DataFiles = dataFiles },
        };

    private static Given Crashed(long redoMebibytes = 500, int dataFiles = 0) =>
        Given
            .Stopped("a")
            .WithDirectory(CreateDirectory(redoMebibytes, dataFiles))
            .WithLease(TimeSpan.Zero)
            .StoppedAgo(TimeSpan.FromMilliseconds(100))
            .WithMembers(member => member with { WalKey = "key" });

    internal static Given FarBehind() =>
        Crashed().WithStandby("b", Final - (130 * Mebibyte)).WithStandby("c", Final - (140 * Mebibyte));

    private static Given SentLongAgo() =>
        FarBehind()
            .StoppedAgo(TimeSpan.FromMinutes(2))
            .AfterFailedStart()
            .AfterJob(
                new JobSpec.SendWal([], default, Instant.Never),
                new JobResult.Done(),
                Given.Now - TimeSpan.FromMinutes(1)
            );

    private static Given AfterFailedStart(this Given given) =>
        given.WithState(s => s.With(new() { LastStartFailure = new(Given.Now, "no space left") }));

    internal static Given Covered() => Crashed().WithStandby("b", Final).WithStandby("c", Final);

    private static Given Behind() => Crashed().WithStandby("b", Final - 8).WithStandby("c", Final - Mebibyte);

    private static Given PreferredIsBehind() =>
        Covered()
            .WithStandby("c", Final - 8, c => c with { Tags = c.Tags with { FailoverPriority = 9 } })
            .AfterTransfer(new JobResult.Done(), Given.Now);

    private static Given OnlyCandidate(
        ulong position,
        Func<PeerResponse.Answered, PeerResponse.Answered>? change = null
    ) => Crashed().WithStandby("b", position, change).WithUnreachablePeer("c");

    private static Given BothTimedOut(TimeSpan sincePoll) =>
        Crashed()
            .WithUnreachablePeer("b")
            .WithUnreachablePeer("c")
            .With(view => view with { At = view.At + sincePoll });

    private static Given Recovering() =>
        Given
            .Primary()
            .StartingUp()
            .WithDirectory(CreateDirectory(redoMebibytes: 500) with { WalEnd = null })
            .WithState(s => s.With(new() { StartingSince = Given.Now }))
            .WithMembers(member => member with { WalKey = "key" });

    private static PeerResponse.Answered Delayed(PeerResponse.Answered standby) =>
        standby with
        {
            Replayed = new(Final - (400 * Mebibyte)),
        };

    private static NodeView ReplayFarBehind(NodeView view) =>
        view with
        {
            Postgres = view.Postgres with
            {
                Sql = (SqlReading.Answered)view.Postgres.Sql with { Replayed = Given.DefaultLsn },
            },
        };

    private static Given WithStandby(
        this Given given,
        string name,
        ulong position,
        Func<PeerResponse.Answered, PeerResponse.Answered>? change = null
    ) =>
        given.WithPeer(name, position, change: response =>
            (change ?? (unchanged => unchanged))(response with { Replayed = new(position) })
        );

    private static Given WithMembers(this Given given, Func<Member, Member> change) =>
        given.WithCluster(c => c with { Members = [.. c.Members.Select(change)] });

    private static Given WithPatroniMembers(this Given given) =>
        given.WithMembers(member => member with { WalKey = null });

    private static Given WithLogicalSlotOnlyOnPrimary(this Given given) =>
        given
            .WithSettings(s => s with { PermanentSlots = [new PermanentSlot("cdc", "app", "pgoutput")] })
            .WithCluster(c => c with { Status = c.Status with { Slots = c.Status.Slots.Add("cdc", Given.DefaultLsn) } })
            .WithMembers(member => member with { UsableLogicalSlots = [] })
            .WithSlotsOnDisk("cdc");

    internal static Given WithSlotsOnDisk(this Given given, params string[] slots)
    {
        var directory = given.Build().Directory()!;
        return given.WithDirectory(directory with { CrashedWal = directory.CrashedWal! with { Slots = [.. slots] } });
    }

    private static Given WithStartTimeout(this Given given, int seconds) =>
        given.WithSettings(s =>
            s with
            {
                PrimaryStartTimeout = TimeSpan.FromSeconds(seconds),
                IsPrimaryStartTimeoutSet = true,
            }
        );

    private static Given StoppedAgo(this Given given, TimeSpan time) =>
        given.With(view =>
            view with
            {
                Postgres = view.Postgres with { Process = new ServerProcess.None(Given.Now - time) },
            }
        );

    private static Given PromotedAgo(this Given given, TimeSpan time) =>
        given.AfterJob(new JobSpec.Promote(new(1), Instant.Never), new JobResult.Done(), Given.Now - time);

    private static Given AfterTransfer(this Given given, JobResult result, Instant at) =>
        given
            .AfterJob(new JobSpec.SendWal([], new(new(1), new(Final)), Instant.Never), result, at)
            .With(view => view with { At = at });

    internal static Given AfterJob(this Given given, JobSpec job, JobResult result, Instant at) =>
        given.WithState(s => s.Apply(new JobEnded(job, result, HaSettings.Default, at)));
}
