using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public sealed class ClustersCommandTests
{
    [Fact]
    public async Task ListsWorstClusterFirst()
    {
        var ctl = new InProcessCtl();
        Add("a", "members/n1", SampleClusters.ReplicaMemberJson("10.0.0.2", lsn: 96));
        Add("b", "members/n2", null);
        Add("c", "members/n2", """{"state":"start failed"}""");
        Add("d", "members/n2", """{"haagent":{"problem":"disk full. Free some space."}}""");
        Add("e", "config", """{"pause":true}""");
        Add("f", "sync", """{"leader":"n0"}""");
        ctl.WithCluster("g", new() { ["config"] = "{" });
        Add("h", "leader", null);
        Add("i", "members/n0", """{"state":"crashed"}""");
        Add("j", "members/n0", """{"state":"running","haagent":{"problem":"no standby [commits_blocked]"}}""");

        var result = await ctl.RunAsync("clusters");

        Assert.Equal(
            """
            +---------+----------+--------+---------+-----------+-----+----------------------------------+
            | Cluster | Status   | Leader | Members | Streaming | Lag | Problem                          |
            +---------+----------+--------+---------+-----------+-----+----------------------------------+
            | h       | down     |        |       3 |         2 |   0 | no leader                        |
            | i       | down     | n0     |       3 |         2 |   0 | n0: crashed                      |
            | j       | down     | n0     |       3 |         2 |   0 | commits are blocked              |
            | g       | stopped  |        |       0 |         0 |     | no agent is running              |
            | e       | critical | n0     |       3 |         2 |   0 | paused                           |
            | f       | critical | n0     |       3 |         2 |   0 | no replica can take over         |
            | b       | warning  | n0     |       2 |         1 |   0 | n2: absent                       |
            | c       | warning  | n0     |       3 |         1 |   0 | n2: not streaming (start failed) |
            | d       | warning  | n0     |       3 |         1 |   0 | n2: disk full                    |
            | a       | healthy  | n0     |       3 |         2 |  64 |                                  |
            +---------+----------+--------+---------+-----------+-----+----------------------------------+

            """,
            result.Out
        );

        void Add(string name, string key, string? value)
        {
            var cluster = SampleClusters.ThreeMembers();
            cluster[key] = value;
            ctl.WithCluster(name, cluster);
        }
    }

    [Fact]
    public async Task Fails_WhenNamespaceIsEmpty()
    {
        var result = await new InProcessCtl().RunAsync("clusters");

        Assert.Equal(1, result.ExitCode);
        Assert.Contains("No cluster was found", result.Error, StringComparison.Ordinal);
    }
}
