using HaAgent.Core.State.Repair;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using static HaAgent.Postgres.Tests.ContractServer;

namespace HaAgent.Postgres.Tests;

/// <summary>
/// The tests that every <see cref="IPostgresServer"/> must pass. The real and the simulated server each have a derived
/// test class. If their results differ, the simulator is wrong.
/// </summary>
/// <remarks>
/// A real primary can write WAL at any time, so the LSNs of a running primary are compared with inequalities.
/// </remarks>
public abstract class PostgresContractTests
{
    private static readonly Timeline First = new(1);
    private static readonly Timeline Second = new(2);
    private static readonly Lsn BeyondEndOfWal = new(1UL << 40);

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public Task StartsOnlyOnce_WhenServerIsAlreadyRunning() =>
        RunAsync(async () =>
        {
            var a = await StartPrimaryAsync();
            var process = Assert.IsType<ServerProcess.Running>(a.Server.Latest.Process);

            await a.StartAsStandbyAsync(source: null);

            Assert.Equal(process, a.Server.Latest.Process);
            var sql = await a.QueryAsync();
            Assert.Equal((false, First, ReplicationState.None), (sql.InRecovery, sql.Timeline, sql.ReplicationState));
            Assert.Equal((Lsn.Unknown, Lsn.Unknown), (sql.Received, sql.Replayed));
            var directory = await a.ReadDirectoryAsync();
            Assert.Equal((ControlState.InProduction, false), (directory.State, directory.HasStandbySignal));
            Assert.Null(directory.WalEnd);
        });

    [Fact]
    public Task RefusesStart_WithoutDataOrAfterDeadlineOrInOtherDirectory() =>
        RunAsync(async () =>
        {
            var a = await StartPrimaryAsync();
            var empty = await OpenAsync("b");
            await a.StopAsync();
            var plan = new StartPlan(AsPrimary: true, Follow: null);

            var withoutData = await empty.TryStartAsync(plan);
            var late = await a.Server.StartAsync(plan, a.PassedDeadline, ContractServer.Timeout, Cancellation);
            var elsewhere = await a.TryStartAsync(plan with { ExpectedDirectory = new(1, ulong.MaxValue) });

            Assert.Equal(StartOutcome.Failed, withoutData.Outcome);
            Assert.IsType<DataDirectory.Empty>(await empty.Server.ReadDirectoryAsync());
            Assert.Null(await empty.Server.ReadControlAsync(Cancellation));
            Assert.Equal(StartOutcome.DeadlinePassed, late.Outcome);
            Assert.Equal(StartOutcome.Failed, elsewhere.Outcome);
            Assert.Equal(ControlState.ShutDown, (await a.ReadDirectoryAsync()).State);
            Assert.False(a.Server.Latest.IsRunning);
        });

    [Fact]
    public Task FailsEveryCommand_WhenServerIsStopped() =>
        RunAsync(async () =>
        {
            var a = await StartPrimaryAsync();
            await a.StopAsync();

            var promotion = await a.Server.PromoteAsync(Second, a.Deadline, Cancellation);

            Assert.Equal((false, false), (promotion.Succeeded, promotion.IsOutcomeUnknown));
            Assert.False((await a.Server.CheckpointAsync(ContractServer.Timeout, Cancellation)).Succeeded);
            Assert.False((await a.TryChangeSlotsAsync(new SlotChange.CreatePhysical("s"))).Succeeded);
            Assert.False(a.Server.Signal(StopMode.Fast));
            Assert.False(
                await a.Server.WaitForControlStateAsync([ControlState.InProduction], a.Deadline, Cancellation)
            );
            Assert.True(await a.Server.WaitForNoClientBackendsAsync(a.Deadline, Cancellation));
            var reading = await a.Server.ProbeAsync(a.Deadline, Cancellation);
            Assert.IsType<ServerProcess.None>(reading.Process);
            Assert.IsType<SqlReading.Unknown>(reading.Sql);
            Assert.Equal(RemoteServerState.Stopped, await a.QueryRemoteRoleAsync(a));
        });

    [Fact]
    public Task WaitsForAgentsSession_InSmartShutdown() =>
        RunAsync(async () =>
        {
            var a = await StartPrimaryAsync();
            await a.QueryAsync();

            Assert.True(a.Server.Signal(StopMode.Smart));

            await a.WaitForRemoteRoleAsync(a, RemoteServerState.Rejected);
            Assert.Equal(ControlState.InProduction, (await a.ReadControlAsync()).State);
            await a.StopAsync(StopMode.Fast);
            Assert.Equal(ControlState.ShutDown, (await a.ReadControlAsync()).State);
        });

    [Fact]
    public Task EndsWalWithShutdownCheckpoint_AfterFastStop() =>
        RunAsync(async () =>
        {
            var a = await StartPrimaryAsync();
            var committed = await a.CommitAsync();

            await a.StopAsync(StopMode.Fast);

            var control = await a.ReadControlAsync();
            Assert.Equal(ControlState.ShutDown, control.State);
            Assert.Equal(new(First, control.FinalPosition), control.Checkpoint);
            Assert.True(committed <= control.FinalPosition && control.FinalPosition < control.EndOfCheckpoint);
            Assert.Equal(WalPosition.Unknown, control.MinimumRecoveryEnd);
            var directory = await a.ReadStoppedDirectoryAsync();
            Assert.Equal(control.Checkpoint, directory.Checkpoint);
            Assert.Equal(new(First, control.EndOfCheckpoint), directory.WalEnd);
            Assert.True(directory.WasPrimary);
            Assert.Null(directory.CrashedWal);
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task NeedsCrashRecovery_AfterImmediateStopOrKill(bool isKilled) =>
        RunAsync(async () =>
        {
            var a = await StartPrimaryAsync();
            await a.ChangeSlotsAsync(new SlotChange.CreatePhysical("s"));
            var committed = await a.CommitAsync();

            if (isKilled)
            {
                a.Server.Kill();
                Assert.True(await a.Server.WaitForExitAsync(a.Deadline, Cancellation));
            }
            else
            {
                await a.StopAsync(StopMode.Immediate);
            }

            var control = await a.ReadControlAsync();
            Assert.Equal(ControlState.InProduction, control.State);
            Assert.Equal((Lsn.Unknown, Lsn.Unknown), (control.FinalPosition, control.EndOfCheckpoint));
            var wal = Assert.IsType<CrashedWal>((await a.ReadStoppedDirectoryAsync()).CrashedWal);
            Assert.True(control.Checkpoint.Lsn < committed && committed <= wal.Final.Lsn);
            Assert.Equal(["s"], wal.Slots);

            await a.StartAsPrimaryAsync();

            var recovered = await a.QueryAsync();
            Assert.Equal((false, First), (recovered.InRecovery, recovered.Timeline));
            Assert.True((await a.ReadControlAsync()).Checkpoint.Lsn >= wal.Final.Lsn);
        });

    [Fact]
    public Task HasNoFinalPosition_AfterStandbyStops() =>
        RunAsync(async () =>
        {
            var (a, b) = await StartPairAsync();
            var replayed = (await b.QueryAsync()).Replayed;

            await b.StopAsync();

            var control = await b.ReadControlAsync();
            Assert.Equal(ControlState.ShutDownInRecovery, control.State);
            Assert.Equal((Lsn.Unknown, Lsn.Unknown), (control.FinalPosition, control.EndOfCheckpoint));
            var directory = await b.ReadStoppedDirectoryAsync();
            Assert.Equal((true, false), (directory.HasStandbySignal, directory.HasBackupLabel));
            Assert.True(directory.WalEnd?.Lsn >= replayed);
            var facts = await b.CompareWithAsync(a);
            Assert.Equal((control.MinimumRecoveryEnd, true), (facts.Local, facts.LocalInRecovery));
            Assert.False(DivergenceDetector.HasDiverged(facts));

            await b.StartAsStandbyAsync(a);
            await b.WaitUntilStreamingAsync(a, replayed);
            await b.StopAsync(StopMode.Immediate);

            var crashed = await b.ReadStoppedDirectoryAsync();
            Assert.Equal((ControlState.InArchiveRecovery, false), (crashed.State, crashed.WasPrimary));
            Assert.Null(crashed.CrashedWal);
        });

    [Fact]
    public Task ReportsPositionsOnBothServers_WhileStreaming() =>
        RunAsync(async () =>
        {
            var (a, b) = await StartPairAsync();

            var committed = await a.CommitAsync();

            var standby = await b.WaitUntilAsync(sql => sql.Replayed >= committed && sql.LatestEnd >= committed);
            Assert.Equal((true, First, true), (standby.InRecovery, standby.Timeline, standby.IsStreaming));
            Assert.True(standby.Received >= committed && standby.Flushed >= committed);
            var primary = await a.WaitUntilAsync(sql => sql.WalSenders is [var only] && only.Flushed >= committed);
            Assert.True(primary.Flushed >= standby.Position);
            var sender = primary.WalSenders[0];
            Assert.Equal(("b", "b"), (sender.ApplicationName, sender.Slot));
            Assert.Equal((WalSenderState.Streaming, WalSenderSyncState.Async), (sender.State, sender.SyncState));
            Assert.True(sender.IsPhysical);
            Assert.Equal(RemoteServerState.Primary, await b.QueryRemoteRoleAsync(a));
            Assert.Equal(RemoteServerState.Standby, await a.QueryRemoteRoleAsync(b));
        });

    [Fact]
    public Task KeepsPosition_WhenUpstreamIsStopped() =>
        RunAsync(async () =>
        {
            var (a, b) = await StartPairAsync();
            await a.StopAsync();
            var end = (await a.ReadControlAsync()).EndOfCheckpoint;

            var disconnected = await b.WaitUntilAsync(sql => !sql.IsStreaming && sql.Replayed >= end);

            Assert.Equal((end, end, First), (disconnected.Received, disconnected.Replayed, disconnected.Timeline));

            await b.StopAsync();
            await b.StartAsStandbyAsync(source: null);

            var alone = await b.WaitUntilAsync(sql => !sql.IsReplayingLocalWal);
            Assert.Equal((Lsn.Unknown, end), (alone.Received, alone.Position));

            await b.FollowAsync(a);

            // The receive LSN is set to the start of the segment when streaming is requested, even if that fails.
            var requested = await b.WaitUntilAsync(sql => sql.Received.IsKnown);
            Assert.Equal((false, end), (requested.IsStreaming, requested.Position));
            Assert.Equal(end.Value - (end.Value % (16 << 20)), requested.Received.Value);
        });

    [Fact]
    public Task ChangesUpstreamWithoutRestart_AndFollowsItsNewTimeline() =>
        RunAsync(async () =>
        {
            var (a, b) = await StartPairAsync();
            var c = await StartStandbyAsync("c", a);
            var process = c.Server.Latest.Process;
            await b.WaitUntilStreamingAsync(a, await a.CommitAsync());
            await b.ChangeSlotsAsync(new SlotChange.CreatePhysical("c"));
            Assert.False((await c.FollowAsync(a)).Reloaded);

            var changed = await c.FollowAsync(b);

            Assert.True(changed.Reloaded);
            Assert.Empty(changed.PendingRestart);
            await a.WaitUntilAsync(sql => sql.WalSenders is [{ ApplicationName: "b" }]);
            await c.WaitUntilStreamingAsync(b, await a.CommitAsync());

            await b.PromoteAsync();

            await c.WaitUntilStreamingAsync(b, await b.CommitAsync());
            Assert.Equal(Second, (await c.QueryAsync()).Timeline);
            Assert.Equal(await ReadSwitchPointAsync(b, Second), await ReadSwitchPointAsync(c, Second));
            Assert.Equal(process, c.Server.Latest.Process);
        });

    [Fact]
    public Task PromotesOntoRequestedTimeline_AtEndOfReceivedWal() =>
        RunAsync(async () =>
        {
            var (a, b) = await StartPairAsync();
            var timeline = new Timeline(5);
            await a.StopAsync();
            var end = (await a.ReadControlAsync()).EndOfCheckpoint;

            await b.PromoteAsync(timeline);

            var sql = await b.QueryAsync();
            Assert.Equal((timeline, ReplicationState.None), (sql.Timeline, sql.ReplicationState));
            Assert.True(sql.Flushed > end);
            Assert.Equal(end, await ReadSwitchPointAsync(b, timeline));
            Assert.Null(await b.Server.ReadHistoryAsync(First, Cancellation));
            var directory = await b.ReadDirectoryAsync();
            Assert.Equal((timeline, false), (directory.Checkpoint.Timeline, directory.HasStandbySignal));
            Assert.Equal(WalPosition.Unknown, (await b.ReadControlAsync()).MinimumRecoveryEnd);
        });

    [Fact]
    public Task RefusesPromotion_OfPrimaryOrAfterDeadline() =>
        RunAsync(async () =>
        {
            var (a, b) = await StartPairAsync();

            var ofPrimary = await a.Server.PromoteAsync(Second, a.Deadline, Cancellation);
            var late = await b.Server.PromoteAsync(new(5), b.PassedDeadline, Cancellation);

            Assert.Equal((false, false), (ofPrimary.Succeeded, ofPrimary.IsOutcomeUnknown));
            Assert.Equal((false, false), (late.Succeeded, late.IsOutcomeUnknown));
            var standby = await b.WaitUntilStreamingAsync(a, await a.CommitAsync());
            Assert.Equal((true, First), (standby.InRecovery, standby.Timeline));

            // The refused promotion has not used up any timeline ID.
            await b.PromoteAsync(Second);
            Assert.Equal(Second, (await b.QueryAsync()).Timeline);
        });

    [Fact]
    public Task NeedsNoRewind_WhenPrimaryStoppedBeforePromotion() =>
        RunAsync(async () =>
        {
            var (a, b) = await StartPairAsync();
            await a.StopAsync();
            var control = await a.ReadControlAsync();
            await PromoteWithSlotAsync(b, a);

            var facts = await a.CompareWithAsync(b);

            Assert.Equal((control.Checkpoint, false), (facts.Local, facts.LocalInRecovery));
            Assert.Equal(control.EndOfCheckpoint, facts.LocalEndOfCheckpoint);
            Assert.Equal((control.SystemIdentifier, Second), (facts.LeaderSystemIdentifier, facts.LeaderTimeline));
            Assert.False(DivergenceDetector.HasDiverged(facts));
            await a.AssertRewindAsync(RewindOutcome.NotNeeded, b);
            Assert.Equal(control, await a.ReadControlAsync());
            await a.StartAsStandbyAsync(b);
            await a.WaitUntilStreamingAsync(b, await b.CommitAsync());
            Assert.Equal(["b"], await a.ReadSlotNamesAsync());
            Assert.True((await a.CompareWithAsync(b)).IsSameTimeline);
        });

    [Theory]
    [InlineData(StopMode.Fast)]
    [InlineData(StopMode.Immediate)]
    public Task RewindsDivergedPrimary_AndRemovesItsSlots(StopMode mode) =>
        RunAsync(async () =>
        {
            var (a, b) = await StartPairAsync();
            await PromoteWithSlotAsync(b, a);
            var lost = await a.CommitAsync();
            await a.StopAsync(mode);

            // The end of a crashed server's WAL is known only after its crash recovery.
            var beforeRecovery = DivergenceDetector.HasDiverged(await a.CompareWithAsync(b));
            Assert.Equal(mode == StopMode.Fast ? true : null, beforeRecovery);
            Assert.Null(await a.Server.PrepareRewindAsync(Cancellation));
            var facts = await a.CompareWithAsync(b);
            Assert.True(DivergenceDetector.HasDiverged(facts));
            Assert.False(DivergenceDetector.HasTimelineCollision(facts, First));
            Assert.True(facts.Local.Lsn >= lost);
            var leaderCheckpoint = (await b.ReadControlAsync()).Checkpoint;

            await a.AssertRewindAsync(RewindOutcome.Done, b);

            var directory = Assert.IsType<DataDirectory.Initialized>(a.Server.Latest.Directory);
            Assert.Equal(ControlState.InArchiveRecovery, directory.State);
            Assert.Equal((true, false), (directory.HasBackupLabel, directory.IsDamaged));
            Assert.Equal(Second, (await a.ReadControlAsync()).MinimumRecoveryEnd.Timeline);
            Assert.Equal(leaderCheckpoint, directory.Checkpoint); // pg_rewind installs the leader's control file.
            Assert.False(DivergenceDetector.HasDiverged(await a.CompareWithAsync(b)));
            await a.StartAsStandbyAsync(b);
            await a.WaitUntilStreamingAsync(b, await b.CommitAsync());
            Assert.Equal(Second, (await a.QueryAsync()).Timeline);
            Assert.False((await a.ReadDirectoryAsync()).HasBackupLabel);
            Assert.Empty(await a.ReadSlotNamesAsync());
        });

    [Fact]
    public Task RewindsStandby_WhenItHasReplayedPastSwitchPoint() =>
        RunAsync(async () =>
        {
            var (a, b) = await StartPairAsync();
            var c = await StartStandbyAsync("c", a);
            await PromoteWithSlotAsync(b, c);
            await c.WaitUntilStreamingAsync(a, await a.CommitAsync());

            var facts = await c.CompareWithAsync(b);

            Assert.Equal((First, true), (facts.Local.Timeline, facts.LocalInRecovery));
            Assert.True(DivergenceDetector.HasDiverged(facts));
            await c.AssertRewindAsync(RewindOutcome.NotStarted, b); // The standby is still running.
            await c.StopAsync();
            await c.AssertRewindAsync(RewindOutcome.Done, b);
            await c.StartAsStandbyAsync(b);
            await c.WaitUntilStreamingAsync(b, await b.CommitAsync());
            Assert.Equal(Second, (await c.QueryAsync()).Timeline);
        });

    [Fact]
    public Task LeavesDivergenceUndecided_WhenLeaderIsInRecoveryOrStopped() =>
        RunAsync(async () =>
        {
            var (a, b) = await StartPairAsync();
            await a.StopAsync();
            var control = await a.ReadControlAsync();

            var inRecovery = await a.CompareWithAsync(b);
            await b.StopAsync();
            var stopped = await a.CompareWithAsync(b);

            Assert.Equal((true, false), (inRecovery.LeaderInRecovery, stopped.LeaderInRecovery));
            Assert.Null(DivergenceDetector.HasDiverged(inRecovery));
            Assert.Null(DivergenceDetector.HasDiverged(stopped));
            await a.AssertRewindAsync(RewindOutcome.NotStarted, b);
            Assert.Equal(control, await a.ReadControlAsync());
        });

    [Fact]
    public Task LeavesDivergenceUndecided_WhenLeaderBelongsToAnotherCluster() =>
        RunAsync(async () =>
        {
            var a = await StartPrimaryAsync();
            var other = await OpenAsync("b");
            AssertSucceeded(await other.Server.InitializeAsync(Cancellation));
            await other.ReadDirectoryAsync();

            var facts = await other.CompareWithAsync(a);

            Assert.Equal((await a.ReadControlAsync()).SystemIdentifier, facts.LeaderSystemIdentifier);
            Assert.Null(DivergenceDetector.HasDiverged(facts));
            Assert.False(DivergenceDetector.HasTimelineCollision(facts, First));
            Assert.Equal(RemoteServerState.Rejected, await other.QueryRemoteRoleAsync(a));
        });

    [Fact]
    public Task CreatesAndDropsSlotsIdempotently_AndContinuesAfterFailedChange() =>
        RunAsync(async () =>
        {
            var a = await StartPrimaryAsync();
            await a.ChangeSlotsAsync(new SlotChange.CreatePhysical("s"));
            var created = await a.ReadSlotAsync("s");
            Assert.Equal((true, false, false), (created.IsPhysical, created.Active, created.IsLost));
            Assert.True(created.Restart.IsKnown && created.Restart <= (await a.ReadControlAsync()).Checkpoint.Lsn);

            await a.ChangeSlotsAsync(new SlotChange.CreatePhysical("s"), new SlotChange.Drop("missing"));
            Assert.Equal(created, await a.ReadSlotAsync("s"));

            var result = await a.TryChangeSlotsAsync(
                new SlotChange.Advance("missing", created.Restart),
                new SlotChange.Drop("s"),
                new SlotChange.CreatePhysical("t")
            );

            Assert.False(result.Succeeded);
            Assert.Equal(["t"], await a.ReadSlotNamesAsync());
        });

    [Fact]
    public Task AdvancesPhysicalSlot_OnlyForwardAndUpToEndOfWal() =>
        RunAsync(async () =>
        {
            var a = await StartPrimaryAsync();
            await a.ChangeSlotsAsync(new SlotChange.CreatePhysical("s"));
            var earlier = await a.CommitAsync();
            var later = await a.CommitAsync();

            await a.ChangeSlotsAsync(new SlotChange.Advance("s", later));
            var backward = await a.TryChangeSlotsAsync(new SlotChange.Advance("s", earlier));

            Assert.False(backward.Succeeded);
            Assert.Equal(later, (await a.ReadSlotAsync("s")).Restart);
            var last = await a.CommitAsync();
            await a.ChangeSlotsAsync(new SlotChange.Advance("s", BeyondEndOfWal));
            var slot = await a.ReadSlotAsync("s");
            Assert.InRange(slot.Restart.Value, last.Value, (await a.QueryAsync()).Flushed.Value);
        });

    [Fact]
    public Task RevertsPhysicalSlotToLastCheckpoint_AfterCrash() =>
        RunAsync(async () =>
        {
            var a = await StartPrimaryAsync();
            await a.ChangeSlotsAsync(new SlotChange.CreatePhysical("s"));
            var saved = await a.CommitAsync();
            await a.ChangeSlotsAsync(new SlotChange.Advance("s", saved));
            await a.CheckpointAsync();
            var unsaved = await a.CommitAsync();
            await a.ChangeSlotsAsync(new SlotChange.Advance("s", unsaved));

            await a.StopAsync(StopMode.Immediate);
            await a.StartAsPrimaryAsync();

            Assert.Equal(saved, (await a.ReadSlotAsync("s")).Restart);

            await a.ChangeSlotsAsync(new SlotChange.Advance("s", unsaved));
            await a.StopAsync();
            await a.StartAsPrimaryAsync();

            Assert.Equal(unsaved, (await a.ReadSlotAsync("s")).Restart);
        });

    [Fact]
    public Task RevertsStandbysSlot_WhenShutdownSkipsRestartpoint() =>
        RunAsync(async () =>
        {
            var (a, b) = await StartPairAsync();
            await b.ChangeSlotsAsync(new SlotChange.CreatePhysical("s"));
            var saved = (await b.ReadSlotAsync("s")).Restart;
            await b.ChangeSlotsAsync(new SlotChange.Advance("s", BeyondEndOfWal));
            Assert.True((await b.ReadSlotAsync("s")).Restart > saved);

            // The standby has replayed no checkpoint since its base backup.
            await b.StopAsync();
            await b.StartAsStandbyAsync(a);

            Assert.Equal(saved, (await b.ReadSlotAsync("s")).Restart);
        });

    [Fact]
    public Task AdvancesLogicalSlot_OnlyForwardAndUpToEndOfWal() =>
        RunAsync(async () =>
        {
            var a = await StartPrimaryAsync();
            await a.ChangeSlotsAsync(new SlotChange.CreateLogical("s", "postgres", "pgoutput"));
            var created = await a.ReadSlotAsync("s");
            Assert.Equal((false, "postgres", "pgoutput"), (created.IsPhysical, created.Database, created.Plugin));
            Assert.NotNull(created.CatalogXmin);
            var committed = await a.CommitAsync();

            await a.ChangeSlotsAsync(new SlotChange.AdvanceLogical("s", "postgres", committed));

            Assert.Equal(committed, (await a.ReadSlotAsync("s")).ConfirmedFlush);

            // Unlike for a physical slot, neither an earlier target nor a missing slot is an error.
            await a.ChangeSlotsAsync(new SlotChange.AdvanceLogical("s", "postgres", created.ConfirmedFlush));
            await a.ChangeSlotsAsync(new SlotChange.AdvanceLogical("missing", "postgres", committed));
            Assert.Equal(committed, (await a.ReadSlotAsync("s")).ConfirmedFlush);

            await a.ChangeSlotsAsync(new SlotChange.AdvanceLogical("s", "postgres", BeyondEndOfWal));
            var slot = await a.ReadSlotAsync("s");
            Assert.InRange(slot.ConfirmedFlush.Value, committed.Value, (await a.QueryAsync()).Flushed.Value);
        });

    [Fact]
    public Task RefusesToDropOrAdvanceSlot_WhileStandbyUsesIt() =>
        RunAsync(async () =>
        {
            var (a, b) = await StartPairAsync();
            var committed = await a.CommitAsync();
            await a.WaitUntilAsync(sql => sql.Slots is [{ Active: true } slot] && slot.Restart >= committed);

            Assert.False((await a.TryChangeSlotsAsync(new SlotChange.Drop("b"))).Succeeded);
            Assert.False((await a.TryChangeSlotsAsync(new SlotChange.Advance("b", BeyondEndOfWal))).Succeeded);

            await b.FollowAsync(source: null);
            await a.WaitUntilAsync(sql => sql.Slots is [{ Active: false }]);
            await a.ChangeSlotsAsync(new SlotChange.Drop("b"));
            Assert.Empty(await a.ReadSlotNamesAsync());
        });

    [Fact]
    public Task KeepsOnlyStandbysOwnSlots_AfterPromotion() =>
        RunAsync(async () =>
        {
            var (a, b) = await StartPairAsync();
            Assert.Empty(await b.ReadSlotNamesAsync()); // A base backup has none of the primary's slots.
            await b.ChangeSlotsAsync(new SlotChange.CreatePhysical("s"));
            await a.StopAsync();
            var end = (await a.ReadControlAsync()).EndOfCheckpoint;
            await b.WaitUntilAsync(sql => sql.Replayed >= end);
            await b.ChangeSlotsAsync(new SlotChange.Advance("s", BeyondEndOfWal));

            await b.PromoteAsync();

            var slot = Assert.Single((await b.QueryAsync()).Slots);
            Assert.Equal(("s", end, false), (slot.Name, slot.Restart, slot.Active));
        });

    /// <summary>Returns a server with an empty data directory. Its name is "a", "b" or "c".</summary>
    protected abstract Task<ContractServer> OpenAsync(string name);

    /// <summary>Runs the body of a test, and then releases the servers.</summary>
    protected abstract Task RunAsync(Func<Task> test);

    /// <summary>Starts "a" as the primary of a new cluster.</summary>
    protected virtual async Task<ContractServer> StartPrimaryAsync()
    {
        var primary = await OpenAsync("a");
        AssertSucceeded(await primary.Server.InitializeAsync(Cancellation));
        await primary.StartAsPrimaryAsync();
        AssertSucceeded(await primary.Server.CompleteBootstrapAsync(Cancellation));
        return primary;
    }

    /// <summary>Starts the primary "a" and its standby "b".</summary>
    private async Task<(ContractServer Primary, ContractServer Standby)> StartPairAsync()
    {
        var primary = await StartPrimaryAsync();
        return (primary, await StartStandbyAsync("b", primary));
    }

    /// <summary>Creates a standby with a slot on the primary, and waits until it has replayed a new commit.</summary>
    private async Task<ContractServer> StartStandbyAsync(string name, ContractServer primary)
    {
        var standby = await OpenAsync(name);
        await primary.ChangeSlotsAsync(new SlotChange.CreatePhysical(name));
        AssertSucceeded(await standby.Server.CreateReplicaAsync(new(primary.Upstream), Cancellation));
        await standby.StartAsStandbyAsync(primary);
        await standby.WaitUntilStreamingAsync(primary, await primary.CommitAsync());
        return standby;
    }

    /// <summary>Promotes a standby that has a slot for a future follower, as its agent would have created.</summary>
    private static async Task PromoteWithSlotAsync(ContractServer standby, ContractServer follower)
    {
        await standby.ChangeSlotsAsync(new SlotChange.CreatePhysical(follower.Name));
        await standby.PromoteAsync();
    }

    /// <summary>Returns the LSN at which a timeline has branched off from the first one.</summary>
    private static async Task<Lsn> ReadSwitchPointAsync(ContractServer server, Timeline timeline)
    {
        var history = Assert.IsType<HistoryFile>(await server.Server.ReadHistoryAsync(timeline, Cancellation));
        var line = Assert.Single(history.Lines);
        Assert.Equal(First, line.ParentTimeline);
        return line.SwitchPoint;
    }
}
