using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Upkeep;
using static HaAgent.Core.Tests.Evidence.ObservedNode;

namespace HaAgent.Core.Tests.Evidence;

public class DataEvidenceTests
{
    [Fact]
    public void IsBehind_UntilTheRecordedPositionIsReachedAgain()
    {
        var node = new ObservedNode(Given.Replica()).ReplayTo(Start + 80).StopAt(Start);
        Assert.Equal(ReasonId.DataBehind, Objection(node));

        node.Observe(given => given.Running(inRecovery: true, Start + 72));
        Assert.Equal(ReasonId.DataBehind, Objection(node));
        Assert.Null(Objection(node.ReplayTo(Start + 80)));
    }

    [Fact]
    public void IsBehind_WhenOnlyStatusShowsTheHigherPosition()
    {
        var node = new ObservedNode(Given.Replica()).ReplayTo(Start).WithDcs(c => Flushed(c, "b", Start + 80));
        Assert.Null(Objection(node)); // the probe is older than /status
        Assert.Equal(ReasonId.DataBehind, Objection(node.ReplayTo(Start)));
    }

    [Fact]
    public void IsNotBehind_WhileARestartedReplicaReplaysItsOwnWal()
    {
        var node = new ObservedNode(Given.Replica()).ReplayTo(Start + 80);
        node.Probe(sql => sql with { Received = default, Replayed = new(Start), ReplaysOwnWal = true });
        Assert.Null(Objection(node));
    }

    [Fact]
    public void IsNotBehind_WhenTheLastFlushEndedInsideARecord()
    {
        var node = new ObservedNode(Given.Primary()).FlushTo(Start).FlushTo(Given.Here.Value + Lsn.PageSize);
        Assert.Null(Objection(node.Observe(given => given.Running(inRecovery: true, Start))));
    }

    [Fact]
    public void IsNotBehind_OnANewerTimeline() =>
        Assert.Null(Objection(new ObservedNode(Given.Replica()).ReplayTo(Start + 80).StopAt(Start, timeline: 2)));

    [Fact]
    public void StoppedLeaderIsBehind_WhenPatroniPublishedAHigherOptime()
    {
        var node = new ObservedNode(Given.Stopped("a")).WithDirectory(d => d with { HasStandbySignal = false });
        Assert.Null(Objection(node));
        node.WithDcs(c => c with { Status = c.Status with { Optime = new(Start) } });
        Assert.Equal(ReasonId.DataBehind, Objection(node));
    }

    [Fact]
    public void StoppedLeaderIsNotBehind_WhenTheOptimeIsInsideItsLastRecord()
    {
        var node = new ObservedNode(Given.Stopped("a")).WithDirectory(d =>
            d with
            {
                HasStandbySignal = false,
                State = ControlState.InProduction,
            }
        );
        Assert.Null(Objection(node.Observe(given => given.Running(inRecovery: true, Given.Here.Value - 80))));
    }

    [Fact]
    public void NewCopyNeedNotReachTheNewerHistoryThatItReplaces()
    {
        var node = new ObservedNode(Given.Replica())
            .ReplayTo(Start + 80)
            .Observe(given =>
                given.State(s =>
                    s.With(new() { Record = s.Data.Record with { HasNewerHistory = true, ClusterTimeline = new(3) } })
                )
            );
        node.StopAt(Start).WithDirectory(d => d with { CopyId = "second" });
        Assert.Null(Objection(node.Observe(given => given.Running(inRecovery: true, Start))));
    }

    [Fact]
    public void PrimaryIsFenced_AndKeepsStatus_WhenItsPositionWentBack()
    {
        var node = new ObservedNode(Given.Primary()).FlushTo(Start).WithDcs(c => Flushed(c, "a", Start + 80));
        Assert.Null(StatusRecordDuty.Due(node.View with { IsTick = true }));
        Assert.Equal(ReasonId.DataBehind, Assert.IsType<Decision.Fence>(node.FlushTo(Start).Decision).Reason.Id);
    }

    [Fact]
    public void ReplacedDirectoryIsUnverified_UntilSyncHasDroppedItsName()
    {
        var node = new ObservedNode(Given.Replica().Synchronous(0, "b")).ReplayTo(Start);
        Assert.Null(Objection(node));

        node.WithDirectory(d => d with { CopyId = "second" }).RestartAgent(given => given).ReplayTo(Start + 80);
        Assert.Equal(ReasonId.DataUnverified, Objection(node));
        Assert.True(Eligibility.MustWithholdPosition(node.View));

        node.WithDcs(c => c with { Sync = c.Sync with { Voters = [] } });
        Assert.Null(Objection(node.WithDcs(c => c with { Sync = c.Sync with { Voters = ["b"] } })));
    }

    [Fact]
    public void RewoundDirectoryIsUnverified()
    {
        var node = new ObservedNode(Given.Replica().Synchronous(0, "b")).ReplayTo(Start);
        var rewind = new JobSpec.Rewind(new(new("a"), "postgres://a"));
        node.Observe(given => given.State(s => After.Job(s, rewind, new JobResult.Rewound(RewindOutcome.Done, ""))));
        Assert.Equal(ReasonId.DataUnverified, Objection(node));
    }

    [Theory]
    [InlineData("a", false)]
    [InlineData("b", true)]
    public void StoppedNodeWithoutRecord_IsTrustedOnlyAsTheLastLeader(string name, bool isUnverified) =>
        Assert.Equal(isUnverified, new ObservedNode(Given.Stopped(name).Synchronous(0, "b")).Record.IsUnverified);

    [Theory]
    [InlineData(3u, true, true)]
    [InlineData(2u, false, true)]
    [InlineData(1u, true, false)]
    public void HistoryIsNewer_WhenTheLeaderCannotHaveKnownIt(uint local, bool isSameTimeline, bool isNewer)
    {
        var facts = new DivergenceFacts
        {
            LeaderTimeline = new(2),
            LeaderHistory = [new(new(1), Given.Here, "", null, null)],
            Local = new(new(local), new(Start)),
            LocalInRecovery = true,
            IsSameTimeline = isSameTimeline,
        };
        var compare = new JobSpec.Compare(new(new("a"), "postgres://a"));
        var node = new ObservedNode(Given.Replica()).Observe(given =>
            given.State(s => After.Job(s, compare, new JobResult.Compared(facts)))
        );

        Assert.Equal(isNewer, node.RestartAgent(given => given).Record.HasNewerHistory);
        Assert.False(node.WithDirectory(d => d with { CopyId = "second" }).Record.HasNewerHistory);
    }

    private static ReasonId? Objection(ObservedNode node) => Eligibility.CheckData(node.View)?.Id;

    private static ClusterState Flushed(ClusterState cluster, string name, ulong lsn) =>
        cluster with
        {
            Status = cluster.Status with
            {
                Timeline = new(1),
                Flushed = cluster.Status.Flushed.SetItem(name, new(lsn)),
            },
        };
}
