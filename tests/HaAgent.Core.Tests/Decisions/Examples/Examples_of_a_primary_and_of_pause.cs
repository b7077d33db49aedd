using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using static HaAgent.Core.Tests.Decisions.Examples.Example;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>PostgreSQL runs as primary, or the cluster is paused.</summary>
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
            "The store is silent and the lease holds: the primary goes on",
            Given.Primary().WithLease(Moment).StoreSilent()
        ),
        Of<Decision.Wait>(
            ReasonId.MembersAgree,
            "The store is silent and every member has agreed: the primary goes on",
            Given.Primary().Failsafe("a", "b", "c").WithConsent(Moment).StoreSilent()
        ),
        Of<Decision.RaceForLease>(
            ReasonId.NoLeaderPrimary,
            "The store is back, and the key of a primary that went on by the members' word is gone: it takes it again",
            Due(Given.Primary().Failsafe("a", "b", "c").WithConsent(Moment)).NobodyLeads()
        ),
        Of<Decision.Fence>(
            ReasonId.TimelineBehind,
            "A restarted agent finds its primary running, nobody leading, and a newer timeline in the history",
            Due(Adopted()).NobodyLeads().Store(c => c with { History = [new(new(1), new(1), "", null, null)] })
        ),
        Of<Decision.RaceForLease>(
            ReasonId.NoLeaderPrimary,
            "A restarted agent finds its primary running and nobody leading: it takes the key",
            Due(Adopted()).NobodyLeads()
        ),
        Of<Decision.Wait>(
            ReasonId.ConfirmAdoption,
            "A restarted agent's last try to confirm the key had no answer: the next is due in a moment",
            Adopted()
        ),
        Of<Decision.ClearFailover>(
            ReasonId.RequestStale,
            "A switchover was scheduled for a time that is long over",
            Scheduled(Given.Primary(), secondsAgo: 60)
        ),
        Of<Decision.BeginScheduledSwitchover>(
            ReasonId.RequestScheduleDue,
            "The time of a scheduled switchover has come",
            Scheduled(Given.Primary(), secondsAgo: 0)
        ),
        .. Requests(() => Given.Primary(), ""),
        Of<Decision.ClearFailover>(
            ReasonId.RequestNoCandidate,
            "A switchover was asked for and the candidate is further behind than maximum_lag_on_failover",
            Given.Primary().Requested("a", "b").Says("b", 0x1000)
        ),
        Of<Decision.ClearFailover>(
            ReasonId.RequestNoCandidate,
            "A switchover was asked for, and the candidate is on another timeline and does not stream from here",
            Given.Primary().Requested("a", "b").Says("b", Given.Here.Value + 1000, timeline: 7)
        ),
        Of<Decision.Wait>(ReasonId.Steady, "The leader runs and all is well", Given.Primary()),
        Of<Decision.Wait>(
            ReasonId.Steady,
            "The leader's PostgreSQL does not answer: it is neither well nor dead, and keeps the key as long as it can be renewed", // S6
            Given.Primary().NotAnswering()
        ),
        Of<JobSpec.StartReplica>(
            ReasonId.PauseRestartReplica,
            "After a switchover under pause the old primary starts again as a replica",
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
            "Under pause the leader's server is down: the key is given up",
            Given.Stopped("a").Paused().WithLease(TimeSpan.Zero)
        ),
        Of<Decision.Wait>(
            ReasonId.PauseNotRunning,
            "Under pause a server that is down stays down",
            Given.Stopped().Paused()
        ),
        Of<Decision.Wait>(
            ReasonId.StoreSilent,
            "Under pause the store is silent: a primary runs on, whatever became of its lease",
            Given
                .Primary()
                .Paused()
                .WithLease(TimeSpan.FromMinutes(5))
                .StoreSilent()
                .State(s => s.With(new() { RenewAt = Instant.Never }))
        ),
        Of<Decision.ClearFailover>(
            ReasonId.RequestNeedsCandidateInPause,
            "Under pause a switchover to nobody in particular was asked for",
            Given.Primary().Paused().Requested("a", "")
        ),
        .. Requests(() => Given.Primary().Paused(), ", under pause"),
        Of<Decision.Wait>(ReasonId.Steady, "Under pause the leader keeps its lock", Given.Primary().Paused()),
        Of<Decision.RaceForLease>(
            ReasonId.NoLeaderPrimary,
            "Under pause a primary takes the key that nobody holds",
            Given
                .Primary()
                .Paused()
                .WithAuthority(new NodeAuthority.None())
                .NobodyLeads()
                .State(s => s.With(new() { RenewAt = default }))
        ),
        Of<Decision.Wait>(
            ReasonId.PausePrimaryWithoutLease,
            "Under pause a primary was just refused the key that nobody holds: it tries again in a moment",
            Given
                .Primary()
                .Paused()
                .WithAuthority(new NodeAuthority.None())
                .NobodyLeads()
                .State(s => s.With(new() { RenewAt = Given.Now + TimeSpan.FromMilliseconds(500) }))
        ),
        Of<Decision.Wait>(
            ReasonId.PausePrimaryWithoutLease,
            "Under pause a second primary runs on without the lock",
            Given.Primary().Paused().LeadBy("b")
        ),
        Of<Decision.ReserveTimeline>(
            ReasonId.TimelineReserved,
            "Under pause the requested candidate holds the key, and the store does not know yet which number its timeline will have", // S7
            Given.Replica().Paused().Requested("", "b").LeadBy("b").WithLease(TimeSpan.Zero).Polled()
        ),
        Of<JobSpec.Promote>(
            ReasonId.PromoteWonTheLease,
            "Under pause the requested candidate holds the key, and a timeline is reserved: it is promoted",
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
            "Under pause the pre_promote script of the requested candidate has refused: the request is at its end",
            Candidate().State(s => s.With(new() { Promotion = PromotionStep.Refused }))
        ),
        Of<Decision.ReleaseLease>(
            ReasonId.PrePromoteCalledOff,
            "Under pause the pre_promote script of the requested candidate was called off: the key is given back",
            Candidate().State(s => s.With(new() { Promotion = PromotionStep.CalledOff }))
        ),
        Of<Decision.Wait>(
            ReasonId.TooLateToBegin,
            "Under pause the requested candidate's lease has no time left for a promotion",
            Candidate()
                .Polled()
                .WithLease(TimeSpan.FromSeconds(25))
                .State(s => s.With(new() { RenewAt = Given.Now + TimeSpan.FromSeconds(1) }))
        ),
        Of<JobSpec.PrePromote>(
            ReasonId.PrePromoteAsked,
            "Under pause the requested candidate holds the key and there is a pre_promote script: it is asked first",
            Candidate().Polled()
        ),
        Of<Decision.Wait>(
            ReasonId.PauseWaitingToPromote,
            "Under pause the requested candidate's promotion was issued and is not seen yet",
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
            "Under pause the key is held over a replica that nobody asked to take over",
            Given.Replica().Paused().LeadBy("b").WithLease(TimeSpan.Zero)
        ),
        Of<Decision.AskPeers>(
            ReasonId.RaceAskPeers,
            "Under pause the key ran out before the old primary was stopped for a switchover: its candidate asks the others first, for that one may run on",
            Given.Replica().Paused().Requested("a", "b").Loss()
        ),
        Of<Decision.RaceForLease>(
            ReasonId.RequestedCandidate,
            "Under pause the old leader let go for the requested candidate: it takes the key",
            Given.Replica().Paused().Requested("a", "b").NobodyLeads()
        ),
        Of<Decision.Wait>(
            ReasonId.HeldBack,
            "Under pause the requested candidate was just refused the key: it tries again in a moment",
            Given
                .Replica()
                .Paused()
                .Requested("a", "b")
                .NobodyLeads()
                .State(s => s.With(new() { RenewAt = Given.Now + TimeSpan.FromMilliseconds(500) }))
        ),
        Of<Decision.Wait>(
            ReasonId.PauseReplica,
            "Under pause nobody leads: a replica stays a replica",
            Given.Replica().Paused().NobodyLeads()
        ),
    ];

    /// <summary>A request as the leader sees it, which pause does not change.</summary>
    private static Example[] Requests(Func<Given> leader, string where)
    {
        return
        [
            Of<Decision.Wait>(ReasonId.RequestAwaitsSchedule, "A switchover is scheduled" + where, Scheduled(leader())),
            Of<Decision.ClearFailover>(
                ReasonId.RequestNamesOtherLeader,
                "A switchover away from another node was asked for" + where,
                leader().Requested("c", "b")
            ),
            Of<Decision.ClearFailover>(
                ReasonId.RequestNamesSelf,
                "A failover to the leader itself was asked for" + where,
                leader().Requested("", "a")
            ),
            Of<Decision.ClearFailover>(
                ReasonId.SwitchoverTriedAlready,
                "A switchover was tried and nobody could take over" + where,
                leader().Requested("a", "b").State(s => s.With(new() { RequestTried = new(99) }))
            ),
            Of<Decision.Wait>(
                ReasonId.SwitchoverCheckPeers,
                "A switchover was asked for and the candidate's answer is awaited" + where,
                leader().Requested("a", "b").State(s => s.With(new() { AskingSince = Given.Now }))
            ),
            Of<Decision.AskPeers>(
                ReasonId.SwitchoverCheckPeers,
                "A switchover was asked for: the candidate is asked whether it can" + where,
                leader().Requested("a", "b")
            ),
            Of<Decision.ClearFailover>(
                ReasonId.RequestNoCandidate,
                "A switchover was asked for and the candidate does not answer" + where,
                leader().Requested("a", "b").SaysNothing("b")
            ),
            Of<Decision.AskPeers>(
                ReasonId.SwitchoverAwaitsStreams,
                "A switchover was asked for right after a restart, and a moment ago no candidate streamed yet" + where,
                JustStarted(leader())
                    .With(v =>
                        v with
                        {
                            Postgres = v.Postgres with { Sql = v.Sql()! with { AskedAt = v.At - Moment } },
                        }
                    )
            ),
            Of<Decision.Wait>(
                ReasonId.SwitchoverAwaitsStreams,
                "A switchover was asked for right after a restart: no candidate streams yet" + where,
                JustStarted(leader())
            ),
            Of<JobSpec.StopForHandOver>(
                ReasonId.HandingOver,
                "A switchover was asked for and the candidate can take over" + where,
                leader().Requested("a", "b").Says("b", Given.Here.Value)
            ),
        ];

        static Given JustStarted(Given leader) =>
            leader
                .Requested("a", "b")
                .Says("b", Given.Here.Value)
                .With(v =>
                    v with
                    {
                        Postgres = v.Postgres with { Process = new ServerProcess.Running(4712, v.At - Moment) },
                    }
                );
    }
}
