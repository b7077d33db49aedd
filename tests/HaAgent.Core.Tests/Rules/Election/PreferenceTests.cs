using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Handover;
using HaAgent.Core.State.Election;
using HaAgent.Core.Tests.Rules.Examples;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;
using static HaAgent.Core.Reasons.ReasonId;

namespace HaAgent.Core.Tests.Rules.Election;

/// <summary>Tests how <c>b</c> ranks itself and <c>c</c>, which has the same WAL, after the loss of <c>a</c>.</summary>
public class PreferenceTests
{
    /// <summary>The reason for each part of the key, the most important first.</summary>
    private static readonly ReasonId[] Parts =
    [
        PeerIsHealthier,
        ReplayPaused,
        PeerIsInPreferredSite,
        PeerHasHigherPriority,
        PeerHasMoreSlots,
        PeerHasLessToReplay,
    ];

    private static readonly Lsn FarBehind = new(Given.DefaultLsn.Value - (40 << 20));

    public static TheoryData<ReasonId> AllParts => [.. Parts];

    [Theory]
    [MemberData(nameof(AllParts))]
    public void OutweighsAllLaterParts(ReasonId part)
    {
        var later = Parts[(Array.IndexOf(Parts, part) + 1)..];

        Election(ownDrawbacks: [part], peerDrawbacks: later).AssertDecision<Decision.Wait>(part);
        Election(ownDrawbacks: later, peerDrawbacks: [part])
            .AssertDecision<Decision.AcquireLock>(AcquiringAsBestCandidate);
    }

    [Theory]
    [MemberData(nameof(AllParts))]
    public void YieldsForOneTtl_FromWhenItCouldHaveWon(ReasonId part)
    {
        var longAgo = Given.Now - TimeSpan.FromMinutes(5);
        Given Yielded(int secondsAgo) =>
            Election(ownDrawbacks: [part], peerDrawbacks: [])
                .WithState(s => s.With(new() { Loss = s.Dcs.Loss! with { At = longAgo }, RegisteredSince = longAgo }))
                .WithState(s => s.Apply(new YieldedToCandidate(Given.Now - TimeSpan.FromSeconds(secondsAgo))));

        Yielded(secondsAgo: 29).AssertDecision<Decision.Wait>(part);
        Yielded(secondsAgo: 30).AssertDecision<Decision.AcquireLock>(AcquiringAsBestCandidate);
    }

    [Theory]
    [MemberData(nameof(AllParts))]
    public void DoesNotYield_WhenItIsTheCandidateOfASwitchover(ReasonId part) =>
        Election(ownDrawbacks: [part], peerDrawbacks: [])
            .WithFailoverRequest("a", "b")
            .AssertDecision<Decision.AcquireLock>(AcquiringAsBestCandidate);

    [Theory]
    [MemberData(nameof(AllParts))]
    public void YieldsToThePreviousLeader_OnlyWhenItCannotWrite(ReasonId part)
    {
        var given = Election(ownDrawbacks: [part], peerDrawbacks: [])
            .WithState(s => s.With(new() { Loss = s.Dcs.Loss! with { Leader = new("c") } }));

        Assert.Equal(part == PeerIsHealthier, Decider.Decide(given).Decision is not Decision.AcquireLock);
    }

    [Theory]
    [MemberData(nameof(AllParts))]
    public void CrashHandoverPredictsTheElection(ReasonId part)
    {
        var later = Parts[(Array.IndexOf(Parts, part) + 1)..];

        Assert.Equal("c", FindCrashSuccessor(SeenByLeader(drawbacksOfB: [part], drawbacksOfC: later)));
        Assert.Equal("b", FindCrashSuccessor(SeenByLeader(drawbacksOfB: later, drawbacksOfC: [part])));
    }

    [Theory]
    [MemberData(nameof(AllParts))]
    public void SwitchoverFollowsTheElection_ButPutsSlotsFirst(ReasonId part)
    {
        ReasonId[] order = [PeerHasMoreSlots, .. Parts.Except([PeerHasMoreSlots])];
        var later = order[(Array.IndexOf(order, part) + 1)..];
        NodeName[] candidates = [new("b"), new("c")];

        Assert.Equal("c", SwitchoverRules.FindBest(SeenByLeader([part], later), candidates).Value);
        Assert.Equal("b", SwitchoverRules.FindBest(SeenByLeader(later, [part]), candidates).Value);
    }

    private static string? FindCrashSuccessor(NodeView view)
    {
        var wal = new CrashedWal(new(new(1), Given.DefaultLsn), ByteCount.FromMebibytes(500));
        var standbys =
            from reading in view.State.Peers.Readings.Values
            where reading.Response is PeerResponse.Answered
            orderby reading.Name.Value
            select new PolledStandby(new(reading.Name, "url"), (PeerResponse.Answered)reading.Response, "key");
        return CrashSuccessor.Find(view, wal, [.. standbys], mayLackWal: false)?.Name.Value;
    }

    /// <summary>Returns the view of <c>a</c>, which has polled both candidates of the same election.</summary>
    private static Given SeenByLeader(ReasonId[] drawbacksOfB, ReasonId[] drawbacksOfC)
    {
        var responseOfB = Election(drawbacksOfC, drawbacksOfB).Build().State.Peers.Readings[new("c")].Response;
        return Election(drawbacksOfB, drawbacksOfC)
            .With(view => view with { Self = new("a") })
            .WithPeer("b", Given.DefaultLsn.Value, change: _ => (PeerResponse.Answered)responseOfB);
    }

    private static Given Election(ReasonId[] ownDrawbacks, ReasonId[] peerDrawbacks)
    {
        bool Has(NodeName member, ReasonId drawback) =>
            (member.Value == "b" ? ownDrawbacks : peerDrawbacks).Contains(drawback);

        var b = new NodeName("b");
        var c = new NodeName("c");
        var given = LogicalSlotExamples
            .WithSlotCopies(Given.Replica(), b: !Has(b, PeerHasMoreSlots), c: !Has(c, PeerHasMoreSlots))
            .WithCluster(cluster =>
                cluster with
                {
                    Members =
                    [
                        .. cluster.Members.Select(m =>
                            m with
                            {
                                Site = Has(m.Name, PeerIsInPreferredSite) ? "west" : "east",
                            }
                        ),
                    ],
                    Status = cluster.Status with { CurrentSite = "east" },
                }
            )
            .WithTags(tags => tags with { FailoverPriority = Has(b, PeerHasHigherPriority) ? 1 : 2 })
            .ReplayPaused(Has(b, ReplayPaused))
            .WithLeaderLost()
            .WithUnreachablePeer("a")
            .WithPeer("c", Given.DefaultLsn.Value, paused: Has(c, ReplayPaused), change: peer =>
                peer with
                {
                    HasWriteFault = Has(c, PeerIsHealthier),
                    Tags = peer.Tags with { FailoverPriority = Has(c, PeerHasHigherPriority) ? 1 : 2 },
                    Replayed = Has(c, PeerHasLessToReplay) ? FarBehind : Given.DefaultLsn,
                }
            );
        given = Has(b, PeerIsHealthier) ? given.WithWriteFault(WriteFault.DiskFull) : given;
        return Has(b, PeerHasLessToReplay) ? given.With(WithReplayFarBehind) : given;
    }

    private static NodeView WithReplayFarBehind(NodeView view) =>
        view with
        {
            Postgres = view.Postgres with { Sql = view.Sql()! with { Replayed = FarBehind } },
        };
}
