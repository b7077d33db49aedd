using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules;

/// <summary>Tests a former primary that runs as a standby, and reports less of its own WAL than the others.</summary>
public class FormerPrimaryElectionTests
{
    [Theory]
    [InlineData(true, null)]
    [InlineData(false, ReasonId.PeerHasMoreWal)]
    public void HasLostWal_UnlessItStillReplaysItsFiles(bool isReplaying, ReasonId? expected)
    {
        var end = new WalPosition(new(1), new Lsn(Given.DefaultLsn.Value + 400));
        var given = Given
            .Replica("a")
            .WithLeaderLost()
            .WithCluster(c => c with { Members = [.. c.Members.Select(m => m with { Position = end.Lsn })] })
            .WithState(s => s with { Data = s.Data.WithEndOfFiles(end) })
            .WithState(s => s with { Divergence = s.Divergence.WithPrimaryTimeline(end.Timeline) });
        var sql = given.Build().Sql()! with { IsReplayingLocalWal = isReplaying };

        var obstacle = Eligibility.CheckData(
            given.With(view => view with { Postgres = view.Postgres with { Sql = sql } })
        );

        Assert.Equal(expected, obstacle?.Id);
    }

    [Theory]
    [InlineData(0u, null)]
    [InlineData(400u, ReasonId.DataBehind)]
    public void RemembersLostWal_WhenStandbyStops(uint lostBytes, ReasonId? expected)
    {
        var sent = new Lsn(Given.DefaultLsn.Value + lostBytes);
        var given = Given
            .Replica("a")
            .WithSyncStandbys(0, "b")
            .WithLeaderLost()
            .WithCluster(c => c with { Members = [.. c.Members.Select(m => m with { Position = sent })] })
            .WithState(s => s with { Divergence = s.Divergence.WithPrimaryTimeline(new(1)) });
        var sql = given.Build().Sql()! with { ReplicationState = ReplicationState.None };
        given = given.With(view => view with { Postgres = view.Postgres with { Sql = sql } });
        var withNodeRecord = StateAfter.Readings(given);
        var state = StateAfter.Readings(given.WithState(_ => withNodeRecord));

        var alone = given.WithState(_ => state).WithCluster(c => c with { Members = [] });

        Assert.Equal(expected, Eligibility.CheckData(alone)?.Id);
    }
}
