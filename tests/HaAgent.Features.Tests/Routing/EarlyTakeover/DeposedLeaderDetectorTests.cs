using HaAgent.Features.Routing.EarlyTakeover;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using static HaAgent.Shared.Agents.NodeStatusBuilder;

namespace HaAgent.Features.Tests.Routing.EarlyTakeover;

[Quick]
public sealed class DeposedLeaderDetectorTests
{
    private static readonly Member Leader = new()
    {
        Name = Other,
        State = PostgresState.Running,
        Role = PostgresRole.Primary,
        EarlyTakeover = Member.EarlyTakeoverReady,
    };

    private readonly DeposedLeaderDetector _detector = new();

    public DeposedLeaderDetectorTests() => _detector.Observe(Cluster(Other) with { Members = [Leader] });

    [Fact]
    public void ReportsTakeoverOnce_EvenAfterAnOutageOfTheDcs()
    {
        Assert.Null(_detector.Observe(cluster: null));
        Assert.Same(Leader, _detector.Observe(WithMode("on")));
        Assert.Null(_detector.Observe(WithMode("on")));
    }

    [Fact]
    public void IgnoresElection()
    {
        Assert.Null(_detector.Observe(Cluster(NodeName.None)));
        Assert.Null(_detector.Observe(WithMode("on")));
    }

    [Fact]
    public void IgnoresSwitchover()
    {
        var former = Leader with { EarlyTakeover = "a switchover or a manual failover is in progress" };

        Assert.Null(_detector.Observe(WithMode("on") with { Members = [former] }));
    }

    [Fact]
    public void IgnoresFailover_InObserveMode() => Assert.Null(_detector.Observe(WithMode("observe")));

    private static ClusterState WithMode(string mode) =>
        Cluster(Self) with
        {
            Config = new($$$"""{"haagent":{"early_takeover":"{{{mode}}}"}}""", new(1)),
        };
}
