using HaAgent.Core.Effects;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Core.Tests.Decisions;
using HaAgent.Core.Tests.Loop;

namespace HaAgent.Core.Tests.Jobs;

public class A_stop_for_a_hand_over
{
    private static readonly JobSpec.StopForHandOver ForSwitchover = new(
        new("b"),
        ForShutdown: false,
        Manual: false,
        new(99)
    );
    private static readonly JobResult.Failed NotClean = new("was shut down in immediate mode");

    [Fact]
    public async Task Tells_every_10_seconds_how_long_it_takes_and_what_it_waits_for()
    {
        var server = new Running(shutsDownAfter: 35);
        Assert.IsType<JobResult.Down>(await server.StopAsync(ForSwitchover));
        Assert.Equal([10, 20, 30], server.Told.Select(told => told.Seconds));
        Assert.All(server.Told, told => Assert.Equal("the shutdown checkpoint", told.WaitsFor));
    }

    [Fact]
    public async Task Without_a_limit_is_never_ended_at_once()
    {
        var server = new Running(shutsDownAfter: 3600);
        Assert.IsType<JobResult.Down>(await server.StopAsync(ForSwitchover));
        Assert.Equal([StopMode.Fast], server.Signals);
    }

    /// <summary>
    /// When the agent shuts down, a replica takes over even if it lacks WAL, so its WAL sender must keep running.
    /// </summary>
    [Theory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task Gives_up_on_a_hung_replica_only_when_this_server_can_start_again(bool forShutdown, bool givesUp)
    {
        var server = new Running(shutsDownAfter: 35);
        Assert.IsType<JobResult.Down>(await server.StopAsync(ForSwitchover with { ForShutdown = forShutdown }));
        Assert.Equal(givesUp, server.GaveUpOnReplicas);
    }

    [Fact]
    public async Task That_hangs_is_ended_at_once_at_its_limit_and_proves_nothing()
    {
        var server = new Running(shutsDownAfter: null);
        Assert.IsType<JobResult.Failed>(
            await server.StopAsync(ForSwitchover with { Limit = TimeSpan.FromSeconds(25) })
        );
        Assert.Equal([StopMode.Fast, StopMode.Immediate], server.Signals);
        Assert.Equal(TimeSpan.FromSeconds(25.2), server.Took); // includes the final check for a clean shutdown
    }

    [Fact]
    public async Task That_ends_within_its_limit_is_a_clean_one()
    {
        var server = new Running(shutsDownAfter: 24);
        Assert.IsType<JobResult.Down>(await server.StopAsync(ForSwitchover with { Limit = TimeSpan.FromSeconds(25) }));
        Assert.Equal([StopMode.Fast], server.Signals);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(25)]
    public void Of_a_switchover_is_limited_by_primary_stop_timeout_if_that_is_set(int seconds)
    {
        var limit = Assert
            .IsType<JobSpec.StopForHandOver>(
                Given
                    .Primary()
                    .Settings(s => s with { PrimaryStopTimeout = TimeSpan.FromSeconds(seconds) })
                    .Requested("a", "b")
                    .Says("b", Given.Here.Value)
                    .Decided<Decision.StartJob>()
                    .Job
            )
            .Limit;
        Assert.Equal(seconds > 0 ? TimeSpan.FromSeconds(seconds) : null, limit);
    }

    [Fact]
    public void Is_shown_as_stopping_while_it_takes_its_time() =>
        Assert.Equal(
            PostgresState.Stopping,
            PublishedState.State(
                Given.Primary().Job(ForSwitchover).With(v => v with { Job = v.Job! with { Phase = "stopping" } })
            )
        );

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void That_was_not_clean_ends_with_the_old_primary_starting_again_and_the_key_kept(bool paused)
    {
        var given = Stopped(ForSwitchover)
            .Settings(s => s with { PrimaryStartTimeout = TimeSpan.Zero, Pause = paused })
            .Polled();
        Assert.IsType<JobSpec.StartPrimary>(given.Decided<Decision.StartJob>().Job);
    }

    [Fact]
    public void That_was_not_clean_when_the_agent_ends_gives_the_key_away() =>
        Stopped(ForSwitchover with { ForShutdown = true })
            .State(s => s.With(new() { ShutdownRequested = true }))
            .Decided<Decision.ReleaseLease>();

    [Fact]
    public void That_was_not_clean_and_outlived_the_lease_starts_nothing_as_primary()
    {
        var given = Stopped(ForSwitchover).WithLease(TimeSpan.FromSeconds(30)).NobodyLeads();
        var started = given.State(_ => After.Readings(given)).Decided<Decision.StartJob>().Job;
        Assert.IsType<JobSpec.StartReplica>(started);
    }

    /// <summary>Returns the old primary after an unclean shutdown, with a lease that was just renewed.</summary>
    private static Given Stopped(JobSpec.StopForHandOver stop) =>
        Given
            .Stopped("a")
            .WithLease(TimeSpan.Zero)
            .Directory(
                new DataDirectory.Initialized(
                    Given.SystemId,
                    ControlState.InProduction,
                    new(new(1), Given.Here),
                    HasStandbySignal: false,
                    HasBackupLabel: false,
                    Unfinished: false
                )
                {
                    WalEnd = new(new(1), Given.Here),
                }
            )
            .State(s =>
                After.Job(
                    s.After(new OperationBegan(new Switchover(stop.Candidate, stop.ForShutdown))),
                    HaSettings.Default,
                    stop,
                    NotClean,
                    Given.Now
                )
            );

    private sealed class Running(int? shutsDownAfter)
    {
        private readonly StoppingServer _server = new(shutsDownAfter is { } s ? TimeSpan.FromSeconds(s) : null);

        public List<(int Seconds, string WaitsFor)> Told { get; } = [];

        public List<StopMode> Signals => _server.Signals;

        public bool GaveUpOnReplicas => _server.GaveUpOnReplicas;

        public TimeSpan Took => Instant.Now(_server) - Given.Now;

        public Task<JobResult> StopAsync(JobSpec.StopForHandOver stop) =>
            new JobSteps(
                _server,
                new BeforeStop(_server, new ScriptsThatListen(), new FixedSettings(HaSettings.Default)),
                _server
            ).StopForHandOverAsync(
                stop,
                _ => { },
                (took, what) => Told.Add(((int)took.TotalSeconds, what)),
                CancellationToken.None
            );
    }
}
