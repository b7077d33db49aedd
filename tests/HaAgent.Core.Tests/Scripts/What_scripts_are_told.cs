using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using HaAgent.Core.Tests.Loop;
using HaAgent.Core.Upkeep;

namespace HaAgent.Core.Tests.Scripts;

public class What_scripts_are_told
{
    private const int Pid = 4711; // the postmaster in the test views
    private const int Earlier = 4000;
    private static readonly AnnouncedRole Primary = new(PostgresRole.Primary, Pid);
    private static readonly AnnouncedRole Replica = new(PostgresRole.Replica, Pid);

    [Fact]
    public void Is_a_start_when_this_agent_has_told_nothing_yet()
    {
        Assert.Equal("on_start primary", News(Given.Primary(), null));
        Assert.Equal("on_start replica", News(Given.Replica(), null));
        Assert.Null(News(Given.Stopped(), null));
    }

    [Fact]
    public void Is_a_start_of_another_postmaster_in_the_role_of_the_last() =>
        Assert.Equal("on_start primary", News(Given.Primary(), Primary with { Pid = Earlier })); // after a crash

    [Fact]
    public void Is_a_change_of_role_and_no_start_beside_it()
    {
        Assert.Equal("on_role_change primary", News(Given.Primary(), Replica));
        Assert.Equal("on_role_change replica", News(Given.Replica(), Primary with { Pid = 0 }));
        Assert.Equal("on_role_change replica", News(Given.Replica(), new(PostgresRole.Demoted, 0)));
    }

    [Fact]
    public void Is_no_promotion_before_its_effect() =>
        Assert.Null(
            News(
                Given.Replica().LeadBy("b").WithLease(TimeSpan.Zero).State(s => s.With(new() { PromoteIssued = true })),
                Replica
            )
        );

    [Fact]
    public void Is_no_primary_without_the_leader_key()
    {
        Assert.Null(
            News(
                Given.Primary().WithAuthority(new NodeAuthority.Provisional(Given.Now + TimeSpan.FromSeconds(5))),
                null
            )
        );
        Assert.Null(News(Given.Primary().LeadBy("b").WithAuthority(new NodeAuthority.None()).Paused(), Replica));
    }

    [Fact]
    public void Is_a_stop_when_the_agent_or_its_guard_has_ended_it()
    {
        Assert.Equal(
            "on_stop primary",
            News(Given.Stopped().State(s => s.With(new() { StoppedByAgent = true })), Primary)
        );
        Assert.Equal("on_stop primary", News(Given.Stopped().Guard(g => g with { Fired = true }), Primary));
        Assert.Null(
            News(Given.Stopped().State(s => s.With(new() { StoppedByAgent = true })), Primary with { Pid = 0 })
        );
        Assert.Null(News(Given.Replica().NotAnswering(), Replica));
    }

    [Fact]
    public void Is_the_loss_of_its_role_when_a_primary_died_and_the_key_went()
    {
        Assert.Equal("on_role_change demoted", News(Given.Stopped(), Primary));
        Assert.Null(News(Given.Stopped().WithLease(TimeSpan.Zero), Primary)); // the server may restart in a moment
        Assert.Null(News(Given.Stopped().Job(new JobSpec.StartReplica(null, TimeSpan.Zero, "")), Primary));

        // Fencing is reported as a stop when it has finished.
        Assert.Null(News(Given.Stopped().State(s => s.With(new() { Fencing = true })), Primary));
        Assert.Null(News(Given.Stopped(), Replica));
        Assert.Null(News(Given.Stopped().Paused(), Primary));
    }

    /// <summary>
    /// Scenario: the previous agent hung, its lease guard stopped the primary, and this agent replaced it.
    /// </summary>
    [Fact]
    public void Is_the_end_of_a_primary_that_an_earlier_agent_has_told_of()
    {
        static Given Ended(Given given) => given.Guard(g => g with { HadFired = true });
        Assert.Equal("on_role_change demoted", News(Ended(Given.Stopped()), null));
        Assert.Equal("on_role_change replica", News(Ended(Given.Replica()), null));
        Assert.Equal("on_start primary", News(Ended(Given.Primary()), null)); // the node won the lock again
        Assert.Null(News(Ended(Given.Stopped()), new(PostgresRole.Demoted, 0)));
    }

    [Fact]
    public void Is_one_restart_instead_of_a_stop_and_a_start()
    {
        static NodeState Asked(NodeState state) =>
            state.With(new() { Operation = new Restart(1, true, null).Stopped(true).WithPid(Earlier) });
        var before = Primary with { Pid = Earlier };
        var stopped = Given
            .Stopped()
            .WithLease(TimeSpan.Zero)
            .State(s => Asked(s).With(new() { StoppedByAgent = true, AnnouncedRole = before }));
        var (told, news) = Announcements.After(stopped);
        Assert.Null(news);
        Assert.Equal("on_restart primary", News(Given.Primary(), told));
        Assert.Equal("on_role_change replica", News(Given.Replica(), told)); // the lease was lost meanwhile

        // A failed restart is reported as a stop, and later a start.
        Assert.Equal(
            "on_stop primary",
            News(Given.Stopped().State(s => s.With(new() { StoppedByAgent = true })), told)
        );
        Assert.Equal("on_start primary", News(Given.Primary(), Primary with { Pid = 0 }));
    }

    [Fact]
    public void Is_nothing_during_the_bootstrap_of_a_cluster() =>
        Assert.Null(
            News(
                Given.Primary().State(s => s.With(new() { Operation = new Bootstrap().At(BootstrapStep.Recording) })),
                null
            )
        );

    [Fact]
    public void Is_a_reload_only_if_nothing_else_was_the_reason()
    {
        var now = new AppliedConfiguration(Pid, AsPrimary: true, null, 2);
        Assert.Equal(
            "on_reload primary",
            Announcements.OfReload(now with { SettingsSerial = 1 }, now, Primary)?.ToString()
        );
        Assert.Null(Announcements.OfReload(now with { AsPrimary = false }, now, Primary));
        Assert.Null(Announcements.OfReload(now with { Pid = Earlier }, now, Primary));
        Assert.Null(Announcements.OfReload(null, now, Primary));
        Assert.Null(Announcements.OfReload(now, now, Primary with { Pid = Earlier })); // on_start has not run yet
    }

    [Fact]
    public void Comes_after_the_words_of_their_command()
    {
        using var node = new VirtualNode(
            """{"ttl":30,"postgresql":{"callbacks":{"on_start":"/opt/address 'eth0 1'"}}}"""
        ).Started();
        Assert.Equal(["on_start primary"], node.Scripts.Heard);
        Assert.Equal(["/opt/address|eth0 1|on_start|primary|demo"], node.Scripts.Run);
    }

    [Fact]
    public void Is_told_once_whatever_the_view()
    {
        for (var seed = 0; seed < 10_000; seed++)
        {
            var random = new Random(seed);
            var roles = (PostgresRole[])[PostgresRole.Primary, PostgresRole.Replica, PostgresRole.Demoted];
            var before =
                random.Next(4) == 0
                    ? null
                    : new AnnouncedRole(
                        roles[random.Next(3)],
                        random.Next(3) switch
                        {
                            0 => 0,
                            1 => Earlier,
                            _ => Pid,
                        }
                    );
            var view = AnyView.Many[seed];
            var (told, news) = Announcements.After(
                view with
                {
                    State = view.State.With(new() { AnnouncedRole = before }),
                }
            );
            var (after, again) = Announcements.After(
                view with
                {
                    State = view.State.With(new() { AnnouncedRole = told }),
                }
            );
            Assert.True(
                again is null && (after?.Role, after?.Pid) == (told?.Role, told?.Pid),
                $"seed {seed}: {news}, then {again}"
            );
            Assert.False(
                news is { TellsOfAPrimary: true }
                    && (
                        view.State.Leadership.Authority is not (NodeAuthority.Lease or NodeAuthority.Consent)
                        || view.State.Leadership.Authority.HasRunOut(view.At)
                    ),
                $"seed {seed}: {news} without a lease or failsafe promises"
            );
        }
    }

    private static string? News(Given given, AnnouncedRole? told) =>
        Announcements.After(given.Copy().State(s => s.With(new() { AnnouncedRole = told }))).News?.ToString();
}
