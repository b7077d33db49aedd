using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using static HaAgent.Core.Tests.Decisions.Examples.Example;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>Rule examples for a running primary and for a paused cluster.</summary>
internal static class Examples_of_a_primary_and_of_pause
{
    private static readonly TimeSpan Moment = TimeSpan.FromSeconds(5);

    private static Given Adopted() => Given.Primary().WithAuthority(new NodeAuthority.Provisional(Given.Now + Moment));

    private static Given Candidate() =>
        Given.Replica().Paused().Requested("", "b").LeadBy("b").WithLease(TimeSpan.Zero).AskingBeforeAPromotion();

    private static Given Due(Given given) => given.State(s => s.With(new() { RenewAt = default }));

    private static Given Scheduled(Given leader, double secondsAgo = -3600) =>
        leader.Store(c =>
            c with
            {
                Failover = new(new("a"), new("b"), Given.Today - TimeSpan.FromSeconds(secondsAgo), new(99)),
            }
        );

    public static readonly Example[] All =
    [
        Of<Decision.Wait>(
            ReasonId.StoreSilent,
            "The DCS is unavailable and the lease is still valid",
            Given.Primary().WithLease(Moment).StoreSilent()
        ),
        Of<Decision.Wait>(
            ReasonId.MembersAgree,
            "The DCS is unavailable and all members have acknowledged the primary",
            Given.Primary().Failsafe("a", "b", "c").WithConsent(Moment).StoreSilent()
        ),
        Of<Decision.RaceForLease>(
            ReasonId.NoLeaderPrimary,
            "The DCS is back and the leader key of a primary in failsafe mode has expired",
            Due(Given.Primary().Failsafe("a", "b", "c").WithConsent(Moment)).NobodyLeads()
        ),
        Of<Decision.Fence>(
            ReasonId.TimelineBehind,
            "A restarted agent finds its primary running, no leader, and a newer timeline in /history",
            Due(Adopted()).NobodyLeads().Store(c => c with { History = [new(new(1), new(1), "", null, null)] })
        ),
        Of<Decision.RaceForLease>(
            ReasonId.NoLeaderPrimary,
            "A restarted agent finds its primary running and no leader",
            Due(Adopted()).NobodyLeads()
        ),
        Of<Decision.Wait>(
            ReasonId.ConfirmAdoption,
            "A restarted agent's last attempt to confirm the lock got no response",
            Adopted()
        ),
        Of<Decision.ClearFailover>(
            ReasonId.RequestStale,
            "A scheduled switchover is overdue",
            Scheduled(Given.Primary(), secondsAgo: 60)
        ),
        Of<Decision.BeginScheduledSwitchover>(
            ReasonId.RequestScheduleDue,
            "A scheduled switchover is due",
            Scheduled(Given.Primary(), secondsAgo: 0)
        ),
        .. Requests(() => Given.Primary(), ""),
        Of<Decision.ClearFailover>(
            ReasonId.RequestNoCandidate,
            "The switchover candidate lags by more than maximum_lag_on_failover",
            Given.Primary().Requested("a", "b").Says("b", 0x1000)
        ),
        Of<Decision.ClearFailover>(
            ReasonId.RequestNoCandidate,
            "The switchover candidate is on another timeline and does not stream from the primary",
            Given.Primary().Requested("a", "b").Says("b", Given.Here.Value + 1000, timeline: 7)
        ),
        Of<Decision.Wait>(ReasonId.Steady, "The leader is healthy", Given.Primary()),
        Of<Decision.Wait>(
            ReasonId.Steady,
            "The leader's PostgreSQL does not respond, and the lease can still be renewed", // Invariant S6
            Given.Primary().NotAnswering()
        ),
        Of<JobSpec.StartReplica>(
            ReasonId.PauseRestartReplica,
            "During a pause, the old primary is stopped after a switchover",
            Given
                .Stopped("a")
                .Paused()
                .LeadBy("b")
                .State(s =>
                    s.With(
                        new()
                        {
                            Operation = Given.Down(
                                new("b"),
                                default,
                                default,
                                Given.Now,
                                released: true,
                                forShutdown: false,
                                []
                            ),
                        }
                    )
                )
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.PauseReleaseNotRunning,
            "During a pause, the leader's server is stopped",
            Given.Stopped("a").Paused().WithLease(TimeSpan.Zero)
        ),
        Of<Decision.Wait>(ReasonId.PauseNotRunning, "During a pause, a replica is stopped", Given.Stopped().Paused()),
        Of<Decision.Wait>(
            ReasonId.StoreSilent,
            "During a pause, the DCS is unavailable and the primary's lease has expired",
            Given
                .Primary()
                .Paused()
                .WithLease(TimeSpan.FromMinutes(5))
                .StoreSilent()
                .State(s => s.With(new() { RenewAt = Instant.Never }))
        ),
        Of<Decision.ClearFailover>(
            ReasonId.RequestNeedsCandidateInPause,
            "During a pause, a switchover request names no candidate",
            Given.Primary().Paused().Requested("a", "")
        ),
        .. Requests(() => Given.Primary().Paused(), ", during a pause"),
        Of<Decision.Wait>(ReasonId.Steady, "During a pause, the leader is healthy", Given.Primary().Paused()),
        Of<Decision.RaceForLease>(
            ReasonId.NoLeaderPrimary,
            "During a pause, a primary finds the lock free",
            Given
                .Primary()
                .Paused()
                .WithAuthority(new NodeAuthority.None())
                .NobodyLeads()
                .State(s => s.With(new() { RenewAt = default }))
        ),
        Of<Decision.Wait>(
            ReasonId.PausePrimaryWithoutLease,
            "During a pause, a primary has just failed to acquire the free lock",
            Given
                .Primary()
                .Paused()
                .WithAuthority(new NodeAuthority.None())
                .NobodyLeads()
                .State(s => s.With(new() { RenewAt = Given.Now + TimeSpan.FromMilliseconds(500) }))
        ),
        Of<Decision.Wait>(
            ReasonId.PausePrimaryWithoutLease,
            "During a pause, a second primary runs without the lock",
            Given.Primary().Paused().LeadBy("b")
        ),
        Of<Decision.ReserveTimeline>(
            ReasonId.TimelineReserved,
            "During a pause, the requested candidate holds the lock and has not reserved a timeline", // Invariant S7
            Given.Replica().Paused().Requested("", "b").LeadBy("b").WithLease(TimeSpan.Zero).Polled()
        ),
        Of<JobSpec.Promote>(
            ReasonId.PromoteWonTheLease,
            "During a pause, the requested candidate holds the lock and has reserved a timeline",
            Given
                .Replica()
                .Paused()
                .Requested("", "b")
                .LeadBy("b")
                .WithLease(TimeSpan.Zero)
                .Polled()
                .WithReservedTimeline()
        ),
        Of<Decision.ClearFailover>(
            ReasonId.PrePromoteRefused,
            "During a pause, the requested candidate's pre_promote script has failed",
            Candidate().State(s => s.With(new() { Promotion = PromotionStep.Refused }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.PrePromoteCalledOff,
            "During a pause, the requested candidate's pre_promote script was canceled",
            Candidate().State(s => s.With(new() { Promotion = PromotionStep.CalledOff }))
        ),
        Of<Decision.Wait>(
            ReasonId.TooLateToBegin,
            "During a pause, the requested candidate's lease is too short for a promotion",
            Candidate()
                .Polled()
                .WithLease(TimeSpan.FromSeconds(25))
                .State(s => s.With(new() { RenewAt = Given.Now + TimeSpan.FromSeconds(1) }))
        ),
        Of<JobSpec.PrePromote>(
            ReasonId.PrePromoteAsked,
            "During a pause, the requested candidate holds the lock and has a pre_promote script",
            Candidate().Polled()
        ),
        Of<Decision.Wait>(
            ReasonId.PauseWaitingToPromote,
            "During a pause, the requested candidate's promotion is in progress",
            Given
                .Replica()
                .Paused()
                .Requested("", "b")
                .LeadBy("b")
                .WithLease(TimeSpan.Zero)
                .State(s => s.With(new() { PromoteIssued = true, LocalRole = LocalRole.Primary }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.PauseReleaseNotPrimary,
            "During a pause, a replica that was not requested holds the lock",
            Given.Replica().Paused().LeadBy("b").WithLease(TimeSpan.Zero)
        ),
        Of<Decision.AskPeers>(
            ReasonId.RaceAskPeers,
            "During a pause, the lock expired before the old primary was stopped for a switchover",
            Given.Replica().Paused().Requested("a", "b").Loss()
        ),
        Of<Decision.RaceForLease>(
            ReasonId.RequestedCandidate,
            "During a pause, the old leader has released the lock for the requested candidate",
            Given.Replica().Paused().Requested("a", "b").NobodyLeads()
        ),
        Of<Decision.Wait>(
            ReasonId.HeldBack,
            "During a pause, the requested candidate has just failed to acquire the lock",
            Given
                .Replica()
                .Paused()
                .Requested("a", "b")
                .NobodyLeads()
                .State(s => s.With(new() { RenewAt = Given.Now + TimeSpan.FromMilliseconds(500) }))
        ),
        Of<Decision.Wait>(
            ReasonId.PauseReplica,
            "During a pause, a replica sees no leader",
            Given.Replica().Paused().NobodyLeads()
        ),
    ];

    /// <summary>Examples of switchover requests, which the leader handles in the same way during a pause.</summary>
    private static Example[] Requests(Func<Given> leader, string where)
    {
        return
        [
            Of<Decision.Wait>(ReasonId.RequestAwaitsSchedule, "A switchover is scheduled" + where, Scheduled(leader())),
            Of<Decision.ClearFailover>(
                ReasonId.RequestNamesOtherLeader,
                "A switchover request names another leader" + where,
                leader().Requested("c", "b")
            ),
            Of<Decision.ClearFailover>(
                ReasonId.RequestNamesSelf,
                "A failover request names the leader as the candidate" + where,
                leader().Requested("", "a")
            ),
            Of<Decision.ClearFailover>(
                ReasonId.SwitchoverTriedAlready,
                "A switchover has already been attempted and failed" + where,
                leader().Requested("a", "b").State(s => s.With(new() { RequestTried = new(99) }))
            ),
            Of<Decision.Wait>(
                ReasonId.SwitchoverCheckPeers,
                "The poll of the switchover candidate is in progress" + where,
                leader().Requested("a", "b").State(s => s.With(new() { AskingSince = Given.Now }))
            ),
            Of<Decision.AskPeers>(
                ReasonId.SwitchoverCheckPeers,
                "The switchover candidate has not been polled yet" + where,
                leader().Requested("a", "b")
            ),
            Of<Decision.ClearFailover>(
                ReasonId.RequestNoCandidate,
                "The switchover candidate does not respond" + where,
                leader().Requested("a", "b").SaysNothing("b")
            ),
            Of<Decision.AskPeers>(
                ReasonId.SwitchoverAwaitsStreams,
                "Right after a restart, an outdated probe shows no streaming switchover candidate" + where,
                JustStarted(leader())
                    .With(view =>
                        view with
                        {
                            Postgres = view.Postgres with { Sql = view.Sql()! with { AskedAt = view.At - Moment } },
                        }
                    )
            ),
            Of<Decision.Wait>(
                ReasonId.SwitchoverAwaitsStreams,
                "Right after a restart, no switchover candidate streams yet" + where,
                JustStarted(leader())
            ),
            Of<JobSpec.StopForHandOver>(
                ReasonId.HandingOver,
                "The switchover candidate can take over" + where,
                leader().Requested("a", "b").Says("b", Given.Here.Value)
            ),
        ];

        static Given JustStarted(Given leader) =>
            leader
                .Requested("a", "b")
                .Says("b", Given.Here.Value)
                .With(view =>
                    view with
                    {
                        Postgres = view.Postgres with { Process = new ServerProcess.Running(4712, view.At - Moment) },
                    }
                );
    }
}
