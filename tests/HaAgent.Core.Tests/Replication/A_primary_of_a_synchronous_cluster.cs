using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Replication;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Tests.Replication;

/// <summary>
/// Each call to <c>Probe</c> gives the primary a new reading and returns the next step that it plans.
/// </summary>
public class A_primary_of_a_synchronous_cluster
{
    [Fact]
    public void Makes_a_standby_synchronous_before_it_says_that_it_may_lead()
    {
        var node = SynchronousNode.In(SyncMode.On);
        Assert.Equal("/sync 0 of []", node.Sees("", ("b", 0)));
        node.Stored(1, "a");
        Assert.Equal("names 'b'", node.Sees("", ("b", 0)));
        Assert.Equal("nothing", node.Sees("b", ("b", 0))); // the reload may not be complete yet
        Assert.Equal("/sync 0 of [b]", node.Sees("b", ("b", 0)));
        node.Stored(2, "a", 0, "b");
        Assert.Equal("nothing", node.Sees("b", ("b", 0)));
    }

    [Fact]
    public void Waits_until_the_standby_has_what_was_committed_without_it()
    {
        var node = SynchronousNode.In(SyncMode.On).Stored(1, "a");
        node.Sees("b", ("b", 0));
        Assert.Equal("nothing", node.Sees("b", ("b", 1)));
        Assert.Equal("nothing", node.Sees("b", ("b", 1)));
        Assert.Equal("/sync 0 of [b]", node.Sees("b", ("b", 0)));
    }

    /// <summary>Commits do not wait for standbys until the checkpointer has reloaded the parameter.</summary>
    [Fact]
    public void Waits_until_the_checkpointer_has_read_the_first_names()
    {
        var node = SynchronousNode.In(SyncMode.On).Stored(1, "a");
        node.Happens(
            new JobEnded(
                new JobSpec.StartPrimary(Instant.Never, TimeSpan.Zero, ""),
                new JobResult.Started(StartOutcome.Running, ""),
                HaSettings.Default,
                node.Now
            )
        );
        Assert.Equal("names 'b'", node.Sees("", ("b", 0)));
        for (var i = 0; i < 5; i++)
        {
            Assert.Equal("nothing", node.Sees("b", checkpointerWaits: false, ("b", 0)));
        }

        Assert.Equal("/sync 0 of [b]", node.Sees("b", ("b", 0)));
        node.Stored(2, "a", 0, "b");

        // Commits already wait, so later changes do not depend on the checkpointer.
        Assert.Equal("/sync 0 of []", node.Sees("b", checkpointerWaits: false, ("c", 0)));
        node.Stored(3, "a");
        Assert.Equal("names 'c'", node.Sees("b", checkpointerWaits: false, ("c", 0)));
        node.Sees("c", checkpointerWaits: false, ("c", 0));
        Assert.Equal("/sync 0 of [c]", node.Sees("c", checkpointerWaits: false, ("c", 0)));
    }

    [Fact]
    public void Lets_writes_go_on_alone_when_its_last_standby_is_gone_for_a_loop_wait()
    {
        var node = SynchronousNode.In(SyncMode.On).Stored(1, "a", 0, "b");
        node.Sees("b", ("b", 0));
        Assert.Equal("nothing", node.Sees("b", ("b", 0)));
        Assert.Equal("nothing", node.Sees("b"));
        Assert.Equal("/sync 0 of []", node.Waits(TimeSpan.FromSeconds(10)).Sees("b"));
        Assert.Equal("names ''", node.Stored(2, "a").Sees("b"));
    }

    [Fact]
    public void Takes_another_standby_when_the_first_one_hangs()
    {
        var node = SynchronousNode.In(SyncMode.On).Stored(1, "a", 0, "b");
        node.Sees("b", ("b", 0), ("c", 0));
        Assert.Equal("nothing", node.Sees("b", ("b", 5), ("c", 0)));
        Assert.Equal("nothing", node.Waits(TimeSpan.FromSeconds(5)).Sees("b", ("b", 5), ("c", 0)));
        Assert.Equal("/sync 0 of []", node.Waits(TimeSpan.FromSeconds(5)).Sees("b", ("b", 5), ("c", 0)));
        Assert.Equal("names 'c'", node.Stored(2, "a").Sees("b", ("b", 5), ("c", 0)));
    }

    /// <summary>The standbys need a few seconds to connect to the new primary.</summary>
    [Fact]
    public void Waits_for_its_standbys_after_a_promotion()
    {
        var node = new SynchronousNode(
            new(SyncMode.Quorum, IsStrict: false, NodeCount: 1, MaximumLag: null),
            isPrimary: false
        ).Stored(1, "c", 1, "a", "b");
        node.BecomesPrimary();
        node.Sees("ANY 1 (b,c)");
        Assert.Equal("/sync 1 of [b,c]", node.Sees("ANY 1 (b,c)"));
        Assert.Equal("nothing", node.Stored(2, "a", 1, "b", "c").Waits(TimeSpan.FromSeconds(5)).Sees("ANY 1 (b,c)"));
        Assert.Equal("/sync 0 of []", node.Waits(TimeSpan.FromSeconds(5)).Sees("ANY 1 (b,c)"));
    }

    [Fact]
    public void Lets_no_write_end_alone_in_strict_mode()
    {
        var node = SynchronousNode.In(SyncMode.On, isStrict: true).Stored(1, "a", 0, "b");
        Assert.Equal("nothing", node.Sees("b"));
        Assert.Equal("nothing", node.Waits(TimeSpan.FromSeconds(20)).Sees("b"));
        node.Stored(2, "a").Sees("");
        Assert.Equal($"names '{SyncNames.Placeholder}'", node.Sees("")); // /sync lists no standby
    }

    /// <summary>
    /// After an external edit, the first step is the one that is always safe: only this node may be leader.
    /// </summary>
    [Theory]
    [InlineData("a", 0, "b", "c")]
    [InlineData("a", 0, "unknown")]
    [InlineData("a", -1, "b", "c")]
    public void Takes_back_what_somebody_has_written_into_the_store(string leader, int quorum, params string[] standbys)
    {
        var node = SynchronousNode.In(SyncMode.On).Stored(1, leader, quorum, standbys);
        node.Sees("b", ("b", 0), ("c", 0));
        Assert.Equal("/sync 0 of []", node.Sees("b", ("b", 0), ("c", 0)));
    }

    [Fact]
    public void Plans_nothing_on_a_write_whose_end_it_does_not_know()
    {
        var node = SynchronousNode.In(SyncMode.On).Stored(1, "a");
        node.Sees("b", ("b", 0));
        Assert.Equal("/sync 0 of [b]", node.Sees("b", ("b", 0)));
        node.Happens(new SyncStepBegan(node.SyncVersion));
        Assert.Equal("nothing", node.Sees("b", ("b", 0)));
        node.Happens(new SyncStepEnded(IsWritten: true, node.Now));
        Assert.Equal("nothing", node.Sees("b", ("b", 0))); // the snapshot predates the write
        Assert.Equal("nothing", node.Stored(2, "a", 0, "b").Sees("b", ("b", 0)));
    }

    /// <summary>A postmaster that hangs applies the written value when it resumes.</summary>
    [Fact]
    public void Plans_nothing_on_names_that_may_not_stay_in_force()
    {
        var node = SynchronousNode.In(SyncMode.On).Stored(1, "a");
        node.Sees("b", ("b", 0));
        node.Tells("c");
        Assert.Equal("names 'c'", node.Sees("b", ("b", 0)));
        Assert.Equal("names 'c'", node.Sees("b", ("b", 0)));
        node.Sees("c", ("c", 0));
        Assert.Equal("/sync 0 of [c]", node.Sees("c", ("c", 0)));
    }

    [Fact]
    public void Takes_the_promise_back_when_the_mode_is_switched_off()
    {
        var node = SynchronousNode.In(SyncMode.Quorum).Stored(1, "a", 1, "b", "c");
        node.Configure(SyncSettings.Off);
        Assert.Equal("no /sync", node.Sees("", ("b", 0)));
        Assert.Equal("nothing", node.Stored(0).Sees("", ("b", 0)));
    }

    [Fact]
    public void Needs_a_standby_that_has_read_some_name_long_before_its_promotion()
    {
        var standby = new SynchronousNode(
            new(SyncMode.On, IsStrict: false, NodeCount: 1, MaximumLag: null),
            isPrimary: false
        );
        Assert.Equal($"names '{SyncNames.Placeholder}'", standby.Sees(""));
        Assert.Equal("nothing", standby.Sees(SyncNames.Placeholder));
    }
}
