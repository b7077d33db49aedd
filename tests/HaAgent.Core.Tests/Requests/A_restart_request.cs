using HaAgent.Core.Loop;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using HaAgent.Core.Tests.Decisions;

namespace HaAgent.Core.Tests.Requests;

public class A_restart_request
{
    private static readonly OperatorRequest.Restart Any = new(default, null);
    private static readonly JobSpec.StopForRestart Stop = new(Checkpoint: true);

    [Theory]
    [InlineData(PostgresRole.Primary, 0, false, true)]
    [InlineData(PostgresRole.Replica, 0, false, false)]
    [InlineData(null, 150019, false, true)] // The server version is 15.18.
    [InlineData(null, 150018, false, false)]
    [InlineData(null, 0, true, false)]
    public void Is_for_servers_that_match(PostgresRole? role, int olderThan, bool pending, bool matches)
    {
        var decision = Decider
            .Decide(Given.Primary().Asked(new OperatorRequest.Restart(new(role, olderThan, pending), null)))
            .Decision;
        Assert.Equal(matches, decision is Decision.Admit);
        Assert.True(matches || decision is Decision.Refuse { Code: 503, Text: "restart conditions are not satisfied" });
    }

    [Fact]
    public void Is_refused_while_a_job_runs() =>
        Assert.Equal(
            (503, "running pg_rewind from a already in progress"),
            Refused(Given.Stopped().Job(new JobSpec.Rewind(new(new("a"), "postgres://a:5432/postgres"))).Asked(Any))
        );

    [Fact]
    public void Is_refused_while_another_is_under_way() =>
        Assert.Equal(
            (503, "restart already in progress"),
            Refused(
                Given
                    .Primary()
                    .State(s => s.With(new() { Operation = new Restart(7, true, null).Stopped(false) }))
                    .Asked(Any)
            )
        );

    [Fact]
    public void Is_not_taken_for_a_crash_that_is_to_fail_over()
    {
        var given = Given
            .Stopped("a")
            .WithLease(TimeSpan.Zero)
            .Settings(s => s with { PrimaryStartTimeout = TimeSpan.Zero })
            .Directory(
                ((DataDirectory.Initialized)Given.Stopped().Build().Postgres.Directory) with
                {
                    HasStandbySignal = false,
                    State = ControlState.ShutDown,
                }
            );
        Assert.IsType<Decision.AskPeers>(Decider.Decide(given.Copy()).Decision);
        var start = Assert.IsType<JobSpec.StartPrimary>(
            given
                .State(s => s.With(new() { Operation = new Restart(1, true, TimeSpan.FromSeconds(17)).Stopped(true) }))
                .Polled()
                .Decided<Decision.StartJob>()
                .Job
        );
        Assert.Equal(("restart", TimeSpan.FromSeconds(17)), (start.Label, start.Timeout));
    }

    [Theory]
    [InlineData(true, StartOutcome.Running, RestartOutcome.Done)]
    [InlineData(true, StartOutcome.StillStarting, RestartOutcome.StillStarting)]
    [InlineData(true, StartOutcome.Failed, RestartOutcome.Failed)]
    // The lease was lost, so the primary came back as a replica.
    [InlineData(false, StartOutcome.Running, RestartOutcome.Failed)]
    public void Ends_with_the_start(bool startedAsPrimary, StartOutcome outcome, RestartOutcome ended)
    {
        var state = After.Restart(Given.Primary(), requestId: 5, timeout: null);
        state = After.Job(state, Stop, new JobResult.Done());
        Assert.True(state.Operation is Restart { IsStopped: true, AsPrimary: true });
        JobSpec start = startedAsPrimary
            ? new JobSpec.StartPrimary(default, default, "restart")
            : new JobSpec.StartReplica(null, default, "restart");
        state = After.Job(state, start, new JobResult.Started(outcome, ""));
        Assert.Null(state.Operation);
        Assert.Equal((5, ended), state.LastRestart());
    }

    [Fact]
    public void Is_tried_again_when_the_lease_was_too_short_for_the_start()
    {
        var state = After.Job(After.Restart(Given.Primary(), 5, null), Stop, new JobResult.Done());
        Assert.NotNull(
            After
                .Job(
                    state,
                    new JobSpec.StartPrimary(default, default, ""),
                    new JobResult.Started(StartOutcome.TooLate, "")
                )
                .Operation
        );
    }

    [Fact]
    public void Is_not_done_because_the_old_postmaster_is_still_seen() =>
        Assert.NotNull(
            After
                .Readings(
                    Given
                        .Primary()
                        .State(m => m.With(new() { Operation = Restart.Of(Given.Primary(), 5, null).Stopped(true) }))
                )
                .Operation
        );

    [Fact]
    public void Ends_when_nothing_may_be_started_from_what_lies_there() =>
        Assert.Equal(
            (5, RestartOutcome.Failed),
            After
                .Readings(
                    Given
                        .Stopped()
                        .Directory(new DataDirectory.Foreign("no control file"))
                        .State(s => s.With(new() { Operation = new Restart(5, false, null).Stopped(true) }))
                )
                .LastRestart()
        );

    [Fact]
    public void Of_a_paused_primary_that_is_down_without_the_key_is_refused() =>
        Assert.Equal(
            503,
            Refused(
                Given
                    .Stopped("a")
                    .Paused()
                    .NobodyLeads()
                    .With(view =>
                        view with
                        {
                            Postgres = view.Postgres with
                            {
                                Directory = ((DataDirectory.Initialized)view.Postgres.Directory) with
                                {
                                    HasStandbySignal = false,
                                    State = ControlState.ShutDown,
                                },
                            },
                        }
                    )
                    .Asked(Any)
            ).Code
        );

    [Fact]
    public void Ends_with_a_fence() =>
        Assert.Equal(
            (5, RestartOutcome.Failed),
            After
                .Readings(
                    Given
                        .Primary()
                        .State(s =>
                            s.With(new() { Operation = new Restart(5, true, null).Stopped(false), Fencing = true })
                        )
                )
                .LastRestart()
        );

    [Theory]
    [InlineData(false, false, "PostgreSQL was restarted meanwhile")]
    [InlineData(true, true, "restart conditions are not satisfied")]
    public void That_was_scheduled_is_forgotten_when_it_would_do_harm(bool sameServer, bool due, string why)
    {
        var started = Given.Today - TimeSpan.FromDays(1);
        var given = Given
            .Primary()
            .With(view =>
                view with
                {
                    Postgres = view.Postgres with
                    {
                        Sql = ((SqlReading.Answered)view.Postgres.Sql) with { PostmasterStartTime = started },
                    },
                }
            )
            .State(s =>
                s.With(
                    new()
                    {
                        ScheduledRestart = new(
                            Given.Today + TimeSpan.FromHours(due ? 0 : 1),
                            new(null, 0, Pending: true),
                            null,
                            "{}",
                            sameServer ? started : started - TimeSpan.FromHours(1)
                        ),
                    }
                )
            );
        Assert.Equal(
            why,
            given.MustDecide<Decision.EndSchedule>(ReasonId.ScheduledRestartDropped).Reason.Facts.OtherText
        );
    }

    private static (int Code, string Text) Refused(Given given) =>
        Decider.Decide(given).Decision is Decision.Refuse refuse ? (refuse.Code, refuse.Text) : default;
}
