using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Effects;

/// <summary>
/// Tests the job that shuts the primary down before its leader lock is handed over to another member.
/// </summary>
public class HandoverStopTests
{
    private static readonly JobSpec.StopForHandover ForSwitchover = new(
        new("b"),
        ForShutdown: false,
        IsManualFailover: false,
        new(99)
    );
    private static readonly JobResult.Failed NotClean = new("was shut down in immediate mode");

    [Fact]
    public async Task ReportsProgressEveryTenSeconds()
    {
        var server = new HandoverStopFixture(shutsDownAfter: 35);
        Assert.IsType<JobResult.ShutDown>(await server.StopAsync(ForSwitchover));
        Assert.Equal([10, 20, 30], server.Reports.Select(report => report.Seconds));
        Assert.All(server.Reports, report => Assert.Equal("the shutdown checkpoint", report.WaitsFor));
    }

    [Fact]
    public async Task DoesNotEscalate_WhileShutdownMakesProgress()
    {
        var server = new HandoverStopFixture(shutsDownAfter: 3600);
        server.Progress(steps: 360);
        Assert.IsType<JobResult.ShutDown>(await server.StopAsync(ForSwitchover));
        Assert.Equal([StopMode.Fast], server.Signals);
    }

    [Theory]
    [InlineData(false, "no progress for 70 s")]
    [InlineData(true, "no progress for 20 s")]
    public async Task Escalates_WhenShutdownMakesNoProgress(bool isManualFailover, string message)
    {
        var server = new HandoverStopFixture(shutsDownAfter: null);
        var result = await server.StopAsync(ForSwitchover with { IsManualFailover = isManualFailover });
        Assert.Contains(message, Assert.IsType<JobResult.Failed>(result).Detail, StringComparison.Ordinal);
        Assert.Equal([StopMode.Fast, StopMode.Immediate], server.Signals);
    }

    /// <summary>An exiting agent sends the missing WAL itself, but a Patroni member needs its WAL sender.</summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task TerminatesHungWalSenders_UnlessLastOneIsKept(bool forShutdown, bool keepsLast)
    {
        var server = new HandoverStopFixture(shutsDownAfter: 35);
        var stop = ForSwitchover with { ForShutdown = forShutdown, KeepsLastWalSender = keepsLast };
        Assert.IsType<JobResult.ShutDown>(await server.StopAsync(stop));
        Assert.Equal(!keepsLast, server.HasTerminatedWalSenders);
    }

    [Fact]
    public async Task EscalatesAndFails_AfterTimeout()
    {
        var server = new HandoverStopFixture(shutsDownAfter: null);
        Assert.IsType<JobResult.Failed>(
            await server.StopAsync(ForSwitchover with { Timeout = TimeSpan.FromSeconds(25) })
        );
        Assert.Equal([StopMode.Fast, StopMode.Immediate], server.Signals);
        Assert.Equal(TimeSpan.FromSeconds(25.2), server.Elapsed); // includes the final check for a clean shutdown
    }

    [Fact]
    public async Task Succeeds_WhenShutdownEndsWithinTimeout()
    {
        var server = new HandoverStopFixture(shutsDownAfter: 24);
        Assert.IsType<JobResult.ShutDown>(
            await server.StopAsync(ForSwitchover with { Timeout = TimeSpan.FromSeconds(25) })
        );
        Assert.Equal([StopMode.Fast], server.Signals);
    }

    [Theory]
    [InlineData(0, true, null)]
    [InlineData(25, true, 25)]
    [InlineData(25, false, null)]
    public void UsesPrimaryStopTimeout_OnlyInSynchronousMode(int seconds, bool isSynchronous, int? expected)
    {
        var primary = isSynchronous ? Given.Primary().WithSyncStandbys(0, "b") : Given.Primary();
        var decision = primary
            .WithSettings(s => s with { PrimaryStopTimeout = TimeSpan.FromSeconds(seconds) })
            .WithFailoverRequest("a", "b")
            .WithPeer("b", Given.DefaultLsn.Value)
            .AssertDecisionType<Decision.StartJob>();
        Assert.Equal(expected, (int?)Assert.IsType<JobSpec.StopForHandover>(decision.Job).Timeout?.TotalSeconds);
    }

    [Fact]
    public void PublishesStoppingState() =>
        Assert.Equal(
            PostgresState.Stopping,
            PublishedState.GetState(
                Given
                    .Primary()
                    .WithJob(ForSwitchover)
                    .With(view => view with { Job = view.Job! with { Phase = JobPhase.Stopping } })
            )
        );

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void RestartsPrimaryAndKeepsLock_AfterUncleanShutdown(bool paused)
    {
        var given = AfterUncleanShutdown(ForSwitchover)
            .WithSettings(s => s with { PrimaryStartTimeout = TimeSpan.Zero, Pause = paused })
            .WithAllPeersPolled();
        Assert.IsType<JobSpec.StartPrimary>(given.AssertDecisionType<Decision.StartJob>().Job);
    }

    [Fact]
    public void ReleasesLock_AfterUncleanShutdownOnAgentExit() =>
        AfterUncleanShutdown(ForSwitchover with { ForShutdown = true })
            .WithState(s => s.With(new() { IsShutdownRequested = true }))
            .AssertDecisionType<Decision.ReleaseLock>();

    [Fact]
    public void StartsReplica_WhenLeaseExpiredDuringUncleanShutdown()
    {
        var given = AfterUncleanShutdown(ForSwitchover).WithLease(TimeSpan.FromSeconds(30)).WithoutLeader();
        var started = given.WithState(_ => StateAfter.Readings(given)).AssertDecisionType<Decision.StartJob>().Job;
        Assert.IsType<JobSpec.StartReplica>(started);
    }

    /// <summary>Returns the old primary after an unclean shutdown, with a lease that was just renewed.</summary>
    private static Given AfterUncleanShutdown(JobSpec.StopForHandover stop) =>
        Given
            .Stopped("a")
            .WithLease(TimeSpan.Zero)
            .WithDirectory(
                new DataDirectory.Initialized(
                    Given.SystemId,
                    ControlState.InProduction,
                    new(new(1), Given.DefaultLsn),
                    HasStandbySignal: false,
                    HasBackupLabel: false,
                    IsUnfinished: false
                )
                {
                    WalEnd = new(new(1), Given.DefaultLsn),
                }
            )
            .WithState(s =>
                StateAfter.Job(
                    s.Apply(new ProcedureStarted(new Switchover(stop.Candidate, stop.ForShutdown))),
                    HaSettings.Default,
                    stop,
                    NotClean,
                    Given.Now
                )
            );

    private sealed class HandoverStopFixture(int? shutsDownAfter)
    {
        private readonly FakeStoppingServer _server = new(shutsDownAfter is { } s ? TimeSpan.FromSeconds(s) : null);

        public List<(int Seconds, string WaitsFor)> Reports { get; } = [];

        public List<StopMode> Signals => _server.Signals;

        public void Progress(int steps)
        {
            foreach (var step in Enumerable.Range(1, steps))
            {
                _server.WaitSamples.Enqueue(new(ShutdownStage.Checkpoint) { WrittenMebibytes = step });
            }
        }

        public bool HasTerminatedWalSenders => _server.HasTerminatedWalSenders;

        public TimeSpan Elapsed => Instant.Now(_server.Clock) - Given.Now;

        public Task<JobResult> StopAsync(JobSpec.StopForHandover stop) =>
            _server
                .CreateSteps(report: (took, wait) => Reports.Add(((int)took.TotalSeconds, wait.ToString())))
                .StopForHandoverAsync(stop, CancellationToken.None);
    }
}
