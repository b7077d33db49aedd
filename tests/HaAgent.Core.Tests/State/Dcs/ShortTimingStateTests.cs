using HaAgent.Core.State.Dcs;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.State.Dcs;

/// <summary>
/// Tests how successive DCS snapshots turn short timing on and off. Short timing means a <c>ttl</c>, <c>loop_wait</c>
/// or <c>retry_timeout</c> below Patroni's minimums, and every member must support it. Node <c>a</c> is the leader, and
/// <c>b</c> is a replica.
/// </summary>
public class ShortTimingStateTests
{
    private static readonly Timing Configured = new(
        TimeSpan.FromSeconds(5),
        TimeSpan.FromSeconds(1),
        TimeSpan.FromSeconds(1)
    );
    private static readonly TimeSpan LongerTtl = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public void ActivatesOnLeader_WithFirstSnapshot() => Assert.True(Leader().Observe().GetShortTiming().IsActive);

    [Fact]
    public void StaysInactive_UntilLeaderIsKnown() =>
        Assert.False(Replica(leaderTtl: null).WithoutLeader().Observe().GetShortTiming().IsActive);

    [Fact]
    public void Deactivates_WhenMemberWithoutSupportAppears()
    {
        var joined = ActiveLeader()
            .WithCluster(c => c with { Members = [.. c.Members, Given.CreateMember("p", PostgresRole.Replica)] })
            .Observe(Second);
        Assert.Equal(
            (false, new NodeName("p")),
            (joined.GetShortTiming().IsActive, joined.GetShortTiming().BlockingMember)
        );
    }

    [Fact]
    public void StaysInactive_ForAnHourAfterBlockingMemberLeft()
    {
        var joined = ActiveLeader()
            .WithCluster(c => c with { Members = [.. c.Members, Given.CreateMember("p", PostgresRole.Replica)] })
            .Observe(Second);
        var gone = joined
            .WithCluster(c => c with { Members = [.. c.Members.Where(m => m.Name.Value != "p")] })
            .Observe(Second);
        var remembered = gone.Observe(ShortTimingState.MemberRetention - Second);
        Assert.Equal(new NodeName("p"), remembered.GetShortTiming().BlockingMember);
        Assert.False(remembered.GetShortTiming().IsActive);
        Assert.True(remembered.Observe(Second).GetShortTiming().IsActive);
    }

    [Fact]
    public void ReliesOnlyOnSessionTtl_WhilePatroniMemberMayReturn()
    {
        var consul = LeaseTerms.Weakest with { CandidatesAwaitExpiry = true };
        var leader = ActiveLeader();
        Assert.Equal(LongerTtl, GetGuarantee());

        leader = leader
            .WithCluster(c => c with { Members = [.. c.Members, Given.CreateMember("p", PostgresRole.Replica)] })
            .Observe(Second);
        Assert.Equal(LongerTtl / 2, GetGuarantee());

        leader = leader
            .WithCluster(c => c with { Members = [.. c.Members.Where(m => m.Name.Value != "p")] })
            .Observe(ShortTimingState.MemberRetention);
        Assert.Equal(LongerTtl / 2, GetGuarantee());

        leader = leader.Observe(Second);
        Assert.Equal(LongerTtl, GetGuarantee());

        TimeSpan GetGuarantee() => (leader.Build() with { LeaseTerms = consul }).LeaseTerms.GetGuarantee(LongerTtl);
    }

    [Fact]
    public void UsesLatestRecordOfEachMember()
    {
        var peer = Leader()
            .WithCluster(c => c with { Members = [c.Members[0], Given.CreateMember("b", PostgresRole.Replica)] })
            .Observe();
        Assert.Equal(new NodeName("b"), peer.GetShortTiming().BlockingMember);
        var replaced = peer.WithCluster(c => c with { Members = [c.Members[0], SupportingMember("b")] })
            .Observe(Second);
        Assert.True(replaced.GetShortTiming().BlockingMember.IsNone);
        Assert.True(replaced.GetShortTiming().IsActive);
    }

    [Fact]
    public void ActivatesOnReplica_WhenLeaderPublishesShortTtl()
    {
        var replica = Replica(leaderTtl: null).Observe().Observe(TimeSpan.FromHours(1));
        Assert.False(replica.GetShortTiming().IsActive);
        Assert.True(
            replica
                .WithCluster(c =>
                    c with
                    {
                        Members = [SupportingMember("a") with { ShortTtl = Configured.Ttl }, SupportingMember("b")],
                    }
                )
                .Observe(Second)
                .GetShortTiming()
                .IsActive
        );
        Assert.True(Replica(leaderTtl: Configured.Ttl).Observe().GetShortTiming().IsActive);
    }

    [Theory]
    [InlineData(8, false)] // ttl was lowered from 8 to 5, and the leader has not applied the change yet
    [InlineData(5, true)]
    [InlineData(4, true)] // ttl was raised from 4 to 5
    public void StaysInactiveOnReplica_WhenLeaderHasLongerLease(int leaderTtl, bool isActive) =>
        Assert.Equal(isActive, Replica(TimeSpan.FromSeconds(leaderTtl)).Observe().GetShortTiming().IsActive);

    [Fact]
    public void StaysInactiveOnReplica_WhenAnyMemberLacksSupport()
    {
        var replica = Replica(leaderTtl: Configured.Ttl)
            .WithCluster(c => c with { Members = [.. c.Members, Given.CreateMember("p", PostgresRole.Replica)] })
            .Observe();
        Assert.False(replica.GetShortTiming().IsActive);
    }

    [Fact]
    public void DeactivatesOnReplica_WhenNewLeaderPublishesNoShortTtl()
    {
        var replica = Replica(leaderTtl: Configured.Ttl)
            .Observe()
            .WithLeader("c")
            .WithCluster(c => c with { Members = [.. c.Members, SupportingMember("c")] });
        Assert.False(replica.Observe(Second).GetShortTiming().IsActive);
    }

    [Fact]
    public void StaysActive_ThroughElection()
    {
        var leaderless = Replica(leaderTtl: Configured.Ttl).Observe().WithoutLeader().Observe(Second);
        Assert.True(leaderless.GetShortTiming().IsActive);
        Assert.True(leaderless.WithLeader("b").Observe(Second).GetShortTiming().IsActive);
    }

    [Fact]
    public void PublishesShortTtl_OnReplicas()
    {
        var identity = new NodeIdentity(new("b"), "demo", "postgres://b:5432/postgres", "http://b:8008/patroni");
        var replica = Replica(leaderTtl: Configured.Ttl).Observe().WithSettings(s => s.With(Configured));
        Assert.Contains("\"ttl\":5", MemberRecordTask.BuildJson(replica, identity), StringComparison.Ordinal);
        Assert.DoesNotContain(
            "\"ttl\"",
            MemberRecordTask.BuildJson(Replica(leaderTtl: null).Observe(), identity),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void DoesNotChange_DuringDcsOutage()
    {
        Assert.True(ActiveLeader().WithDcsUnavailable().Observe(Second).GetShortTiming().IsActive);
        Assert.False(Leader().WithDcsUnavailable().Observe(Second).GetShortTiming().IsActive);
    }

    [Fact]
    public void DoesNotPublishShortTtl_WhileDcsClientRequestsLongerLease()
    {
        var identity = new NodeIdentity(new("a"), "demo", "postgres://a:5432/postgres", "http://a:8008/patroni");
        var view = ActiveLeader().WithSettings(s => s.With(Configured)).Build();
        string BuildRecord(Timing client) =>
            MemberRecordTask.BuildJson(
                view with
                {
                    State = view.State.Apply(new TimingConfigured(client, LeaseTerms.Exact, view.At)),
                },
                identity
            );

        Assert.DoesNotContain("\"ttl\"", BuildRecord(Configured with { Ttl = LongerTtl }), StringComparison.Ordinal);
        Assert.Contains("\"ttl\":5", BuildRecord(Configured), StringComparison.Ordinal);
    }

    [Fact]
    public void Deactivates_WhenNoLongerConfigured() =>
        Assert.False(
            ActiveLeader().WithSettings(s => s with { ShortTiming = null }).Observe(Second).GetShortTiming().IsActive
        );

    private static Given ActiveLeader() => Leader().Observe();

    private static Given Leader() => WithShortTiming(Given.Primary("a"), null);

    private static Given Replica(TimeSpan? leaderTtl) => WithShortTiming(Given.Replica("b"), leaderTtl);

    private static Given WithShortTiming(Given given, TimeSpan? leaderTtl) =>
        given
            .WithSettings(s => s with { Ttl = LongerTtl, ShortTiming = Configured })
            .WithCluster(c =>
                c with
                {
                    Members = [SupportingMember("a") with { ShortTtl = leaderTtl }, SupportingMember("b")],
                }
            );

    private static Member SupportingMember(string name) =>
        Given.CreateMember(name, name == "a" ? PostgresRole.Primary : PostgresRole.Replica) with
        {
            RunsHaAgent = true,
        };
}

file static class ShortTimingSteps
{
    /// <summary>
    /// Returns a copy of the view in which the clock has advanced by <paramref name="after"/> and the short-timing
    /// state has been updated from the DCS reading.
    /// </summary>
    public static Given Observe(this Given given, TimeSpan after = default) =>
        given
            .Copy()
            .With(view => view with { At = view.At + after })
            .With(view =>
                view with
                {
                    State = view.State.With(
                        new()
                        {
                            ShortTiming = view.State.Dcs.ShortTiming.Update(
                                view.Cluster,
                                view.Settings,
                                view.Self,
                                view.At
                            ),
                        }
                    ),
                }
            );

    public static ShortTimingState GetShortTiming(this Given given) => given.Build().State.Dcs.ShortTiming;
}
