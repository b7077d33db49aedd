using HaAgent.Core.State.Server;
using HaAgent.Core.State.Sync;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Sync;

/// <summary>
/// Tests the order in which a primary changes <c>synchronous_standby_names</c> and <c>/sync</c>. Each call to
/// <c>Probe</c> gives the primary a new reading and returns the next planned change.
/// </summary>
public class SynchronousPrimaryTests
{
    [Fact]
    public void MakesStandbySynchronousBeforeAddingItToSyncKey()
    {
        var node = SynchronousNode.Create(SyncMode.On);
        Assert.Equal("/sync 0 of []", node.Probe("", ("b", 0)));
        node.WithSyncKey(1, "a");
        Assert.Equal("names 'b'", node.Probe("", ("b", 0)));
        Assert.Equal("nothing", node.Probe("b", ("b", 0))); // the reload may not be complete yet
        Assert.Equal("/sync 0 of [b]", node.Probe("b", ("b", 0)));
        node.WithSyncKey(2, "a", 0, "b");
        Assert.Equal("nothing", node.Probe("b", ("b", 0)));
    }

    [Fact]
    public void WaitsUntilStandbyHasEarlierCommits()
    {
        var node = SynchronousNode.Create(SyncMode.On).WithSyncKey(1, "a");
        node.Probe("b", ("b", 0));
        Assert.Equal("nothing", node.Probe("b", ("b", 1)));
        Assert.Equal("nothing", node.Probe("b", ("b", 1)));
        Assert.Equal("/sync 0 of [b]", node.Probe("b", ("b", 0)));
    }

    /// <summary>
    /// Commits do not wait for standbys until the checkpointer has reloaded <c>synchronous_standby_names</c>.
    /// </summary>
    [Fact]
    public void WaitsUntilCheckpointerHasReloaded()
    {
        var node = SynchronousNode.Create(SyncMode.On).WithSyncKey(1, "a");
        node.Apply(
            new JobEnded(
                new JobSpec.StartPrimary(Instant.Never, TimeSpan.Zero, ""),
                new JobResult.Started(StartOutcome.Running, ""),
                HaSettings.Default,
                node.Now
            )
        );
        Assert.Equal("names 'b'", node.Probe("", ("b", 0)));
        for (var i = 0; i < 5; i++)
        {
            Assert.Equal("nothing", node.Probe("b", isCheckpointerIdle: false, ("b", 0)));
        }

        Assert.Equal("/sync 0 of [b]", node.Probe("b", ("b", 0)));
        node.WithSyncKey(2, "a", 0, "b");

        // Commits already wait for a standby, so later changes do not depend on the checkpointer.
        Assert.Equal("/sync 0 of []", node.Probe("b", isCheckpointerIdle: false, ("c", 0)));
        node.WithSyncKey(3, "a");
        Assert.Equal("names 'c'", node.Probe("b", isCheckpointerIdle: false, ("c", 0)));
        node.Probe("c", isCheckpointerIdle: false, ("c", 0));
        Assert.Equal("/sync 0 of [c]", node.Probe("c", isCheckpointerIdle: false, ("c", 0)));
    }

    [Fact]
    public void AllowsAsynchronousCommits_WhenLastStandbyIsGoneForLoopWait()
    {
        var node = SynchronousNode.Create(SyncMode.On).WithSyncKey(1, "a", 0, "b");
        node.Probe("b", ("b", 0));
        Assert.Equal("nothing", node.Probe("b", ("b", 0)));
        Assert.Equal("nothing", node.Probe("b"));
        Assert.Equal("/sync 0 of []", node.Advance(TimeSpan.FromSeconds(10)).Probe("b"));
        Assert.Equal("names ''", node.WithSyncKey(2, "a").Probe("b"));
    }

    [Fact]
    public void ReplacesStalledStandby()
    {
        var node = SynchronousNode.Create(SyncMode.On).WithSyncKey(1, "a", 0, "b");
        node.Probe("b", ("b", 0), ("c", 0));
        Assert.Equal("nothing", node.Probe("b", ("b", 5), ("c", 0)));
        Assert.Equal("nothing", node.Advance(TimeSpan.FromSeconds(5)).Probe("b", ("b", 5), ("c", 0)));
        Assert.Equal("/sync 0 of []", node.Advance(TimeSpan.FromSeconds(5)).Probe("b", ("b", 5), ("c", 0)));
        Assert.Equal("names 'c'", node.WithSyncKey(2, "a").Probe("b", ("b", 5), ("c", 0)));
    }

    /// <summary>The standbys need a few seconds to connect to the new primary.</summary>
    [Fact]
    public void WaitsForStandbys_AfterPromotion()
    {
        var node = new SynchronousNode(
            new(SyncMode.Quorum, IsStrict: false, NodeCount: 1, MaximumLag: null),
            isPrimary: false
        ).WithSyncKey(1, "c", 1, "a", "b");
        node.Promote();
        node.Probe("ANY 1 (b,c)");
        Assert.Equal("/sync 1 of [b,c]", node.Probe("ANY 1 (b,c)"));
        Assert.Equal(
            "nothing",
            node.WithSyncKey(2, "a", 1, "b", "c").Advance(TimeSpan.FromSeconds(5)).Probe("ANY 1 (b,c)")
        );
        Assert.Equal("/sync 0 of []", node.Advance(TimeSpan.FromSeconds(5)).Probe("ANY 1 (b,c)"));
    }

    [Fact]
    public void BlocksCommitsWithoutStandby_InStrictMode()
    {
        var node = SynchronousNode.Create(SyncMode.On, isStrict: true).WithSyncKey(1, "a", 0, "b");
        Assert.Equal("nothing", node.Probe("b"));
        Assert.Equal("nothing", node.Advance(TimeSpan.FromSeconds(20)).Probe("b"));
        node.WithSyncKey(2, "a").Probe("");
        Assert.Equal($"names '{SyncStandbyNamesSyntax.Placeholder}'", node.Probe("")); // /sync lists no standby
    }

    /// <summary>
    /// After an external edit, the first step is to remove all standbys from <c>/sync</c>. That is always safe, because
    /// only this node can then be elected.
    /// </summary>
    [Theory]
    [InlineData("a", 0, "b", "c")]
    [InlineData("a", 0, "unknown")]
    [InlineData("a", -1, "b", "c")]
    public void ResetsSyncKey_AfterExternalEdit(string leader, int quorum, params string[] standbys)
    {
        var node = SynchronousNode.Create(SyncMode.On).WithSyncKey(1, leader, quorum, standbys);
        node.Probe("b", ("b", 0), ("c", 0));
        Assert.Equal("/sync 0 of []", node.Probe("b", ("b", 0), ("c", 0)));
    }

    [Fact]
    public void PlansNothing_UntilWriteIsVisible()
    {
        var node = SynchronousNode.Create(SyncMode.On).WithSyncKey(1, "a");
        node.Probe("b", ("b", 0));
        Assert.Equal("/sync 0 of [b]", node.Probe("b", ("b", 0)));
        node.Apply(new SyncStepStarted(node.SyncVersion));
        Assert.Equal("nothing", node.Probe("b", ("b", 0)));
        node.Apply(new SyncStepEnded(IsWritten: true, node.Now));
        Assert.Equal("nothing", node.Probe("b", ("b", 0))); // the snapshot predates the write
        Assert.Equal("nothing", node.WithSyncKey(2, "a", 0, "b").Probe("b", ("b", 0)));
    }

    /// <summary>
    /// A hung postmaster applies the written value when it resumes, so the agent cannot rely on the old value in the
    /// meantime.
    /// </summary>
    [Fact]
    public void WaitsUntilWrittenNamesAreInEffect()
    {
        var node = SynchronousNode.Create(SyncMode.On).WithSyncKey(1, "a");
        node.Probe("b", ("b", 0));
        node.WriteNames("c");
        Assert.Equal("names 'c'", node.Probe("b", ("b", 0)));
        Assert.Equal("names 'c'", node.Probe("b", ("b", 0)));
        node.Probe("c", ("c", 0));
        Assert.Equal("/sync 0 of [c]", node.Probe("c", ("c", 0)));
    }

    [Fact]
    public void DeletesSyncKey_WhenModeIsTurnedOff()
    {
        var node = SynchronousNode.Create(SyncMode.Quorum).WithSyncKey(1, "a", 1, "b", "c");
        node.Configure(SyncSettings.Off);
        Assert.Equal("no /sync", node.Probe("", ("b", 0)));
        Assert.Equal("nothing", node.WithSyncKey(0).Probe("", ("b", 0)));
    }

    [Fact]
    public void ReplacesFormerLeaderInTwoSteps_AfterPreparingThePromotion()
    {
        var node = new SynchronousNode(
            new(SyncMode.On, IsStrict: false, NodeCount: 1, MaximumLag: null),
            isPrimary: false
        );
        Assert.Equal("names 'b'", node.WithSyncKey(1, "b", 0, "a").Probe(SyncStandbyNamesSyntax.Placeholder));
        Assert.Equal("nothing", node.Probe("b"));

        node.Promote();

        Assert.Equal("/sync 0 of []", node.Probe("b", ("c", 0)));
        Assert.Equal("names 'c'", node.WithSyncKey(2, "a").Probe("b", ("c", 0)));
    }

    [Fact]
    public void SetsPlaceholderOnStandby()
    {
        var standby = new SynchronousNode(
            new(SyncMode.On, IsStrict: false, NodeCount: 1, MaximumLag: null),
            isPrimary: false
        );
        Assert.Equal($"names '{SyncStandbyNamesSyntax.Placeholder}'", standby.Probe(""));
        Assert.Equal("nothing", standby.Probe(SyncStandbyNamesSyntax.Placeholder));
    }
}
