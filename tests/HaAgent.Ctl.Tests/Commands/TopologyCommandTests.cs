using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class TopologyCommandTests
{
    [Fact]
    public async Task PrintsReplicationTree()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["members/n1"] = SampleClusters.ReplicaMemberJson(
            "10.0.0.2",
            extraFields: ""","tags":{"replicatefrom":"n2","nofailover":true}"""
        );
        cluster["members/n3"] = SampleClusters.ReplicaMemberJson(
            "10.0.0.4",
            extraFields: ""","tags":{"replicatefrom":"n0"}"""
        );
        cluster["members/n4"] = SampleClusters.ReplicaMemberJson(
            "10.0.0.5",
            extraFields: ""","tags":{"replicatefrom":"gone"}"""
        );
        var result = await new InProcessCtl(cluster).RunAsync("topology", "batman");
        Assert.Equal(
            """
            + Cluster: batman (7710413840860529352) --+----+-------------+-----+------------+-----+---------------------------------------+
            | Member | Host     | Role    | State     | TL | Receive LSN | Lag | Replay LSN | Lag | Tags                                  |
            +--------+----------+---------+-----------+----+-------------+-----+------------+-----+---------------------------------------+
            | n0     | 10.0.0.1 | Leader  | running   |  1 |             |     |            |     |                                       |
            | + n2   | 10.0.0.3 | Replica | streaming |  1 |   0/4000060 |   0 |  0/4000060 |   0 |                                       |
            |   + n1 | 10.0.0.2 | Replica | streaming |  1 |   0/4000060 |   0 |  0/4000060 |   0 | {nofailover: true, replicatefrom: n2} |
            | + n3   | 10.0.0.4 | Replica | streaming |  1 |   0/4000060 |   0 |  0/4000060 |   0 | {replicatefrom: n0}                   |
            | + n4   | 10.0.0.5 | Replica | streaming |  1 |   0/4000060 |   0 |  0/4000060 |   0 | {replicatefrom: gone}                 |
            +--------+----------+---------+-----------+----+-------------+-----+------------+-----+---------------------------------------+

            """,
            result.Out
        );
    }

    [Fact]
    public async Task PutsMembersOfCycleBelowLeader()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["members/n1"] = SampleClusters.ReplicaMemberJson(
            "10.0.0.2",
            extraFields: ""","tags":{"replicatefrom":"n2"}"""
        );
        cluster["members/n2"] = SampleClusters.ReplicaMemberJson(
            "10.0.0.3",
            extraFields: ""","tags":{"replicatefrom":"n1"}"""
        );
        var result = await new InProcessCtl(cluster).RunAsync("topology", "batman");
        Assert.Contains("| n0     |", result.Out, Ordinal);
        Assert.Contains("| + n1   |", result.Out, Ordinal);
        Assert.Contains("| + n2   |", result.Out, Ordinal);
    }

    [Fact]
    public async Task PutsAllMembersOnFirstLevel_WhenThereIsNoLeader()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["leader"] = null;
        var result = await new InProcessCtl(cluster).RunAsync("topology", "batman");
        Assert.Contains("| + n0   |", result.Out, Ordinal);
        Assert.Contains("| + n2   |", result.Out, Ordinal);
    }
}
