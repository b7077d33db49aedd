using HaAgent.Core.Node;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Node;

/// <summary>Tests under which name the standby b connects to c, which is being promoted.</summary>
public class HistoryProofTests
{
    [Theory]
    [InlineData("c", 0x5000000, false)]
    [InlineData("c", 0x5000008, false)]
    [InlineData("c", 0x4FFFFF8, true)]
    [InlineData("a", 0x5000000, true)]
    public void ComparesWalWithReservationOfLeader(string member, ulong lsn, bool mayHaveDiverged)
    {
        Assert.Equal(mayHaveDiverged, MayHaveDiverged(Promoting(Given.Replica(), member, lsn)));
        Assert.Equal(mayHaveDiverged, MayHaveDiverged(Promoting(Given.Stopped(), member, lsn)));
    }

    [Fact]
    public void ProbesAgain_AfterReservation()
    {
        var before = StateAfter.Readings(Given.Replica());
        var later = Promoting(Given.Replica())
            .With(v => v with { State = before, At = v.At + TimeSpan.FromSeconds(1) });
        NodeView view = later.WithState(_ => StateAfter.Readings(later));

        Assert.True(MayHaveDiverged(view));
        Assert.IsType<HousekeepingTask.ReadWalPosition>(ConfigurationTask.GetIfDue(view));
    }

    [Fact]
    public void NeedsNoComparison_OnLeadersTimeline()
    {
        NodeView view = Promoting(Given.Replica(), lsn: 0x4000000);
        var postgres = view.Postgres with { Sql = view.Sql()! with { Timeline = new(2) } };

        Assert.False(MayHaveDiverged(view with { Postgres = postgres }));
    }

    [Fact]
    public void KeepsName_WhileThereIsNoLeader()
    {
        var upstream = new Upstream(new("a"), "postgres://a");
        var standby = Given
            .Replica()
            .WithSyncStandbys(0, "b")
            .WithoutLeader()
            .WithState(s => s.With(new() { AppliedConfiguration = new(4711, AsPrimary: false, upstream, 0) }));

        Assert.False(HistoryProof.ApplyTo(standby, upstream).MayHaveDiverged);
        Assert.True(HistoryProof.ApplyTo(standby, upstream with { Name = new("c") }).MayHaveDiverged);
    }

    private static bool MayHaveDiverged(NodeView view) => view.GetUpstream()!.MayHaveDiverged;

    private static Given Promoting(Given standby, string member = "c", ulong lsn = 0x5000000)
    {
        var server = new ServerAddress(new(member), ConnUrl: null);
        var from = new WalPosition(new(1), new(lsn));
        return standby
            .WithSyncStandbys(1, "b", "c")
            .WithLeader("c")
            .WithCluster(c => c with { Timelines = c.Timelines.Reserve(server, from, new(2), isForced: false) });
    }
}
