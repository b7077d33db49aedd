using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;

namespace HaAgent.Core.Tests.Loop;

/// <summary>Runs the HA loop as a primary in <c>failsafe_mode</c> during a DCS outage.</summary>
public class A_primary_without_the_store
{
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(30);

    [Fact]
    public void Goes_on_as_long_as_every_member_agrees()
    {
        using var node = CutOff();
        node.Time.Run(10 * Ttl);
        Assert.Null(node.Server.EndedAt);
        Assert.True(node.Board.Latest!.IsLeader(node.Time.Now));
        Assert.True(node.Board.Latest.IsFailsafeActive);
        Assert.Equal("P05", node.Board.Latest.RuleId);
    }

    [Theory]
    [InlineData(0, 2)]
    [InlineData(26, 1)]
    public void Waits_for_the_members_two_seconds_or_a_quarter_of_its_time(int renewedSecondsAgo, int waitSeconds) =>
        Assert.Equal(
            waitSeconds,
            FailsafeView.Timeout(Given.Primary().WithLease(TimeSpan.FromSeconds(renewedSecondsAgo))).TotalSeconds,
            tolerance: 0.1
        );

    [Fact]
    public void Ends_in_time_when_one_member_is_silent()
    {
        using var node = Leader();
        node.Members.Promise["b"] = Ttl;
        // as without failsafe mode
        Assert.InRange(EndOf(node), TimeSpan.FromSeconds(20), TimeSpan.FromSeconds(24));
        Assert.True(node.Members.Asked.Count > 1, "the failsafe request was not retried");
    }

    [Fact]
    public void Ends_in_time_when_a_member_stops_agreeing()
    {
        using var node = CutOff();
        node.Time.Run(4 * Ttl);
        var last = node.Members.Asked[^1].At;
        node.Members.Promise.Remove("c");
        node.Time.RunUntil(() => node.Server.EndedAt is not null, Ttl);
        Assert.True(node.Server.EndedAt < last + Ttl, "the primary outlived the last promise");
    }

    [Fact]
    public void Counts_on_no_more_than_the_shortest_promise_from_when_it_asked()
    {
        using var node = Leader();
        node.Members.Promise["b"] = Ttl;
        node.Members.Promise["c"] = TimeSpan.FromSeconds(25);
        node.Members.Takes = TimeSpan.FromSeconds(1);
        node.Store.Weather = Weather.CutOff;
        node.Time.RunUntil(() => node.Board.Latest!.IsFailsafeActive, Ttl);
        Assert.True(node.Board.Latest!.LeaderUntil <= node.Members.Asked[^1].At + TimeSpan.FromSeconds(25));
        Assert.True(node.Guard.FiresAt < node.Board.Latest.LeaderUntil);
    }

    [Fact]
    public void Gets_no_right_back_that_has_ended()
    {
        var sent = Given.Now - TimeSpan.FromSeconds(1);
        foreach (
            var given in (Given[])
                [Given.Primary().WithLease(Ttl), Given.Primary().WithAuthority(new NodeAuthority.None())]
        )
        {
            var before = given.Build().State.After(new ConsentAsked(sent));
            Assert.Equal(before.Leadership, before.After(new ConsentHeard(sent, Ttl, Given.Now)).Leadership);
        }
    }

    [Fact]
    public void Asks_nobody_while_the_store_confirms_its_lease()
    {
        using var node = Leader();
        node.Time.Run(10 * Ttl);
        Assert.Empty(node.Members.Asked);
    }

    [Fact]
    public void Asks_nobody_without_the_mode()
    {
        using var node = Leader("""{"ttl":30}""");
        node.Members.Promise["b"] = node.Members.Promise["c"] = Ttl;
        Assert.InRange(EndOf(node), TimeSpan.FromSeconds(20), TimeSpan.FromSeconds(24));
        Assert.Empty(node.Members.Asked);
        Assert.Null(node.Store.Failsafe);
    }

    [Fact]
    public void Takes_the_key_again_when_the_store_is_back()
    {
        using var node = CutOff();
        node.Time.Run(3 * Ttl);
        Assert.True(node.Store.KeyEnds < node.Time.Now);
        node.Store.Weather = Weather.Fair;
        node.Time.RunUntil(() => node.Store.KeyEnds > node.Time.Now, TimeSpan.FromSeconds(15));
        node.Time.Run(Ttl);
        Assert.Null(node.Server.EndedAt);
        Assert.False(node.Board.Latest!.IsFailsafeActive);
    }

    [Fact]
    public void Ends_at_once_when_the_store_is_back_and_another_leads()
    {
        using var node = CutOff();
        node.Time.Run(3 * Ttl);
        node.Store.Weather = Weather.Fair;
        node.Time.Run(TimeSpan.FromSeconds(1), () => node.Store.LeadBy(new("b")));
        Assert.NotNull(node.Server.EndedAt);
    }

    [Fact]
    public void Lists_who_would_have_to_agree_and_empties_the_list_when_the_mode_is_off()
    {
        using var node = Leader();
        Assert.Equal(["a", "b", "c"], node.Store.Failsafe!.Keys);
        node.Time.Run(Ttl);
        node.Time.Run(TimeSpan.FromSeconds(2), () => node.Store.Leave(new("c")));
        Assert.Equal(["a", "b"], node.Store.Failsafe!.Keys);
        node.Time.Run(TimeSpan.FromSeconds(2), () => node.Store.Write("""{"ttl":30}"""));
        Assert.Empty(node.Store.Failsafe!);
    }

    /// <summary>
    /// All member keys expired during the outage. If this leader failed now, a successor would still have to be on the
    /// list.
    /// </summary>
    [Fact]
    public void Takes_nobody_off_the_list_right_after_an_outage()
    {
        using var node = CutOff();
        node.Time.Run(3 * Ttl, () => node.Store.Leave(new("c")));
        node.Store.Weather = Weather.Fair;
        node.Time.Run(Ttl / 2);
        Assert.Equal(["a", "b", "c"], node.Store.Failsafe!.Keys);
        node.Time.Run(Ttl);
        Assert.Equal(["a", "b"], node.Store.Failsafe!.Keys);
    }

    private static VirtualNode Leader(string config = """{"ttl":30,"failsafe_mode":true}""")
    {
        var node = new VirtualNode(config);
        node.Store.Join(Given.Member("b", "replica"));
        node.Store.Join(Given.Member("c", "replica"));
        node.Started();
        node.Time.Run(TimeSpan.FromSeconds(5));
        return node;
    }

    /// <summary>Returns a leader that has just lost the DCS and whose members acknowledge its requests.</summary>
    private static VirtualNode CutOff()
    {
        var node = Leader();
        node.Members.Promise["b"] = node.Members.Promise["c"] = Ttl;
        node.Store.Weather = Weather.CutOff;
        return node;
    }

    /// <summary>Starts a DCS outage and returns the time until the server is fenced.</summary>
    private static TimeSpan EndOf(VirtualNode node)
    {
        node.Time.Run(TimeSpan.FromSeconds(6)); // until just after a renewal
        var from = node.Time.Now;
        node.Store.Weather = Weather.CutOff;
        node.Time.RunUntil(() => node.Server.EndedAt is not null, 2 * Ttl);
        return node.Server.EndedAt!.Value - from;
    }
}
