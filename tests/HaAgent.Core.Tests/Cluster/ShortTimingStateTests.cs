using HaAgent.Core.Cluster;
using HaAgent.Core.Housekeeping;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Tests.Cluster;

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
    private static readonly TimeSpan Longer = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(200);
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public void ActivatesOnLeader_AfterTenTtlsOfSupport()
    {
        var first = Leader().Then();
        Assert.False(first.Then(Wait - Second).GetShortTiming().IsActive);
        Assert.True(first.Then(Wait).GetShortTiming().IsActive);
    }

    [Fact]
    public void MeasuresWaitingPeriodWithCurrentTtl()
    {
        var first = Leader()
            .WithSettings(s =>
                s with
                {
                    Ttl = TimeSpan.FromSeconds(40),
                    ShortTiming = Configured with { Ttl = TimeSpan.FromSeconds(40) },
                }
            )
            .Then();
        Assert.False(first.Then(TimeSpan.FromSeconds(399)).GetShortTiming().IsActive);
        Assert.True(first.Then(TimeSpan.FromSeconds(400)).GetShortTiming().IsActive);
    }

    [Fact]
    public void ActivatesImmediately_WhenSupportPredatesConfiguration()
    {
        var before = Leader().WithSettings(s => s with { ShortTiming = null }).Then().Then(Wait);
        Assert.False(before.GetShortTiming().IsActive);
        Assert.True(
            before.WithSettings(s => s with { ShortTiming = Configured }).Then(Second).GetShortTiming().IsActive
        );
    }

    [Fact]
    public void Deactivates_WhenMemberWithoutSupportAppears()
    {
        var joined = ActiveLeader()
            .WithCluster(c => c with { Members = [.. c.Members, Given.CreateMember("p", PostgresRole.Replica)] })
            .Then(Second);
        Assert.Equal(
            (false, new NodeName("p")),
            (joined.GetShortTiming().IsActive, joined.GetShortTiming().BlockingMember)
        );
    }

    [Fact]
    public void StaysInactive_ForAnHourAndTenTtlsAfterMemberLeft()
    {
        var joined = ActiveLeader()
            .WithCluster(c => c with { Members = [.. c.Members, Given.CreateMember("p", PostgresRole.Replica)] })
            .Then(Second);
        var gone = joined
            .WithCluster(c => c with { Members = [.. c.Members.Where(m => m.Name.Value != "p")] })
            .Then(Second);
        var remembered = gone.Then(ShortTimingState.MemberRetention - Second);
        Assert.Equal(new NodeName("p"), remembered.GetShortTiming().BlockingMember);
        var forgotten = remembered.Then(Second);
        Assert.Equal(
            (false, NodeName.None),
            (forgotten.GetShortTiming().IsActive, forgotten.GetShortTiming().BlockingMember)
        );
        Assert.False(forgotten.Then(Wait - Second).GetShortTiming().IsActive);
        Assert.True(forgotten.Then(Wait).GetShortTiming().IsActive);
    }

    [Fact]
    public void UsesLatestRecordOfEachMember()
    {
        var peer = Leader()
            .WithCluster(c => c with { Members = [c.Members[0], Given.CreateMember("b", PostgresRole.Replica)] })
            .Then();
        Assert.Equal(new NodeName("b"), peer.GetShortTiming().BlockingMember);
        var replaced = peer.WithCluster(c => c with { Members = [c.Members[0], SupportingMember("b")] }).Then(Second);
        Assert.True(replaced.GetShortTiming().BlockingMember.IsNone);
        Assert.True(replaced.Then(Wait).GetShortTiming().IsActive);
    }

    [Fact]
    public void ActivatesOnReplica_WhenLeaderPublishesShortTtl()
    {
        var replica = Replica(leaderTtl: null).Then().Then(Wait * 10);
        Assert.False(replica.GetShortTiming().IsActive);
        Assert.True(
            replica
                .WithCluster(c =>
                    c with
                    {
                        Members = [SupportingMember("a") with { ShortTtl = Configured.Ttl }, SupportingMember("b")],
                    }
                )
                .Then(Second)
                .GetShortTiming()
                .IsActive
        );
        Assert.True(Replica(leaderTtl: Configured.Ttl).Then().GetShortTiming().IsActive);
    }

    [Theory]
    [InlineData(8, false)] // ttl was lowered from 8 to 5, and the leader has not applied the change yet
    [InlineData(5, true)]
    [InlineData(4, true)] // ttl was raised from 4 to 5
    public void StaysInactiveOnReplica_WhenLeaderHasLongerLease(int leaderTtl, bool areUsed) =>
        Assert.Equal(areUsed, Replica(TimeSpan.FromSeconds(leaderTtl)).Then().GetShortTiming().IsActive);

    [Fact]
    public void StaysInactiveOnReplica_WhenAnyMemberLacksSupport()
    {
        var replica = Replica(leaderTtl: Configured.Ttl)
            .WithCluster(c => c with { Members = [.. c.Members, Given.CreateMember("p", PostgresRole.Replica)] })
            .Then();
        Assert.False(replica.GetShortTiming().IsActive);
    }

    [Fact]
    public void DeactivatesOnReplica_WhenNewLeaderDoesNotUseIt()
    {
        var replica = Replica(leaderTtl: Configured.Ttl)
            .Then()
            .WithLeader("c")
            .WithCluster(c => c with { Members = [.. c.Members, SupportingMember("c")] });
        Assert.False(replica.Then(Second).GetShortTiming().IsActive);
    }

    [Fact]
    public void StaysActive_ThroughElection()
    {
        var leaderless = Replica(leaderTtl: Configured.Ttl).Then().WithoutLeader().Then(Second);
        Assert.True(leaderless.GetShortTiming().IsActive);
        Assert.True(leaderless.WithLeader("b").Then(Second).GetShortTiming().IsActive);
    }

    [Fact]
    public void PublishesShortTtl_OnReplicas()
    {
        var identity = new NodeIdentity(new("b"), "demo", "postgres://b:5432/postgres", "http://b:8008/patroni", null);
        var replica = Replica(leaderTtl: Configured.Ttl).Then().WithSettings(s => s.With(Configured));
        Assert.Contains("\"ttl\":5", MemberRecordTask.BuildJson(replica, identity), StringComparison.Ordinal);
        Assert.DoesNotContain(
            "\"ttl\"",
            MemberRecordTask.BuildJson(Replica(leaderTtl: null).Then(), identity),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void DoesNotChange_DuringDcsOutage()
    {
        Assert.True(ActiveLeader().WithDcsUnavailable().Then(Second).GetShortTiming().IsActive);
        Assert.False(Leader().Then().WithDcsUnavailable().Then(Wait).GetShortTiming().IsActive);
    }

    [Fact]
    public void RestartsWaitingPeriod_AfterDcsOutage()
    {
        var outage = Leader().Then().WithDcsUnavailable().Then(Wait - Second);
        var recovered = outage
            .With(view => view with { Dcs = new DcsReading.Available(((NodeView)Leader()).Cluster!, view.At) })
            .Then(Second);
        Assert.False(recovered.Then(Wait - Second).GetShortTiming().IsActive);
        Assert.True(recovered.Then(Wait).GetShortTiming().IsActive);
    }

    [Fact]
    public void Deactivates_WhenNoLongerConfigured() =>
        Assert.False(
            ActiveLeader().WithSettings(s => s with { ShortTiming = null }).Then(Second).GetShortTiming().IsActive
        );

    private static Given ActiveLeader() => Leader().Then().Then(Wait);

    private static Given Leader() => WithShortTiming(Given.Primary("a"), null);

    private static Given Replica(TimeSpan? leaderTtl) => WithShortTiming(Given.Replica("b"), leaderTtl);

    private static Given WithShortTiming(Given given, TimeSpan? leaderTtl) =>
        given
            .WithSettings(s => s with { Ttl = Longer, ShortTiming = Configured })
            .WithCluster(c =>
                c with
                {
                    Members = [SupportingMember("a") with { ShortTtl = leaderTtl }, SupportingMember("b")],
                }
            );

    private static Member SupportingMember(string name) =>
        Given.CreateMember(name, name == "a" ? PostgresRole.Primary : PostgresRole.Replica) with
        {
            SupportsShortTiming = true,
        };
}

file static class ShortTimingSteps
{
    /// <summary>
    /// Returns a copy of the view in which the clock has advanced by <paramref name="later"/> and the short-timing
    /// state has been updated from the DCS reading.
    /// </summary>
    public static Given Then(this Given given, TimeSpan later = default) =>
        given
            .Copy()
            .With(view => view with { At = view.At + later })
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
