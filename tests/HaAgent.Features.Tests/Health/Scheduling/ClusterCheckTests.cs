using HaAgent.Features.Health.Scheduling;
using HaAgent.Model.Values;
using HaAgent.Shared.Agents;

namespace HaAgent.Features.Tests.Health.Scheduling;

[Quick]
public class ClusterCheckTests
{
    [Fact]
    public void SeesChange_WhenReplicaWithBacklogStopsReplaying() =>
        Assert.NotEqual(Describe(replayed: 100, flushed: 110), Describe(replayed: 150, flushed: 200));

    [Fact]
    public void SeesNoChange_WhenReplicaKeepsUp() =>
        Assert.Equal(Describe(replayed: 100, flushed: 100), Describe(replayed: 200, flushed: 200));

    private static string Describe(ulong replayed, ulong flushed)
    {
        var status = NodeStatusBuilder
            .Primary(TimeProvider.System)
            .WithSql(sql =>
                sql with
                {
                    Flushed = new Lsn(flushed),
                    WalSenders = [sql.WalSenders[0] with { Flushed = new Lsn(flushed), Replayed = new Lsn(replayed) }],
                }
            );
        return ClusterCheck.DescribeReplication(new CheckContext(status, Options: null!));
    }
}
