using HaAgent.Core.Decisions;
using HaAgent.Core.Tests.Rules.Examples;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules;

/// <summary>Tests which releases of the leader lock count as a clean stop.</summary>
public class CleanStopRuleTests
{
    private static readonly Lsn Checkpoint = new(CleanStopExamples.Checkpoint);

    [Fact]
    public void PublishesCleanStop_WhetherOrNotACandidateHasConfirmed()
    {
        Given[] releases =
        [
            CleanStopExamples.Exiting().WithPeer("b", Checkpoint.Value),
            CleanStopExamples.Exiting(downSeconds: 20),
            CleanStopExamples.StoppedForRestart().AfterTransfer(secondsAgo: 0),
        ];

        Assert.All(releases.Select(Release), release =>
            Assert.Equal((true, Checkpoint), (release.IsCleanStop, release.FinalPosition))
        );
    }

    [Fact]
    public void PublishesOnlyTheFinalLsn_WhenTheDiskIsFaulty()
    {
        var release = Release(CleanStopExamples.Exiting(downSeconds: 20).WithWriteFault(WriteFault.DiskFull));

        Assert.Equal((false, Checkpoint), (release.IsCleanStop, release.FinalPosition));
    }

    [Fact]
    public void DoesNotEndTheTimeline_WhenThePrimaryIsStoppedInAPause()
    {
        var paused = CleanStopExamples
            .StoppedForRestart()
            .WithState(s => s.With(new() { IsShutdownRequested = false }));
        var release = Release(paused.Paused());

        Assert.Equal(
            (true, Checkpoint, true),
            (release.IsCleanStop, release.FinalPosition, release.MayContinueTimeline)
        );
    }

    [Fact]
    public void PublishesNoCleanStop_AfterFencingOrACrash()
    {
        var fenced = CleanStopExamples
            .StoppedForRestart()
            .WithState(s => s with { Server = s.Server.WithFenceStarted().WithFenceEnded(duringDcsOutage: false) });

        Assert.False(Release(fenced).IsCleanStop);
        Assert.False(Release(CrashHandoverExamples.Covered()).IsCleanStop);
    }

    [Fact]
    public void NextStatusErasesTheCleanStop()
    {
        var stopped = StatusRecord.WithOptime(null, Checkpoint, new(1), new(new("a"), new(1)));

        Assert.Equal(new CleanStop(new("a"), new(1)), Read(stopped).CleanStop);
        Assert.Null(Read(StatusRecord.WithOptime(stopped, Checkpoint, new(2))).CleanStop);
        Assert.Null(Read(StatusRecord.Write(Checkpoint, [], [], new(2))).CleanStop);
    }

    private static Decision.ReleaseLock Release(Given given) =>
        Assert.IsType<Decision.ReleaseLock>(Decider.Decide(given).Decision);

    private static ClusterStatus Read(string json) =>
        StatusRecord.Read(new("status", json, new(1), new(1), default), ClusterStatus.Empty, new(_ => null));
}
