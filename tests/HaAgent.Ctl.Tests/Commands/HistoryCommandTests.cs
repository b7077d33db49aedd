using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class HistoryCommandTests
{
    private const string HistoryJson =
        """[[1,67109256,"no recovery target specified","2026-11-21T00:11:46.291837+00:00","n1"],[2,67110808,"by hand"]]""";

    [Fact]
    public async Task PrintsTableWithoutTitle()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["history"] = HistoryJson;
        var result = await new InProcessCtl(cluster).RunAsync("history", "batman");
        Assert.Equal(
            """
            +----+----------+------------------------------+----------------------------------+------------+
            | TL |      LSN | Reason                       | Timestamp                        | New Leader |
            +----+----------+------------------------------+----------------------------------+------------+
            |  1 | 67109256 | no recovery target specified | 2026-11-21T00:11:46.291837+00:00 | n1         |
            |  2 | 67110808 | by hand                      |                                  |            |
            +----+----------+------------------------------+----------------------------------+------------+

            """,
            result.Out
        );
    }

    [Fact]
    public async Task KeepsEmptyValuesInJson()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["history"] = HistoryJson;
        var result = await new InProcessCtl(cluster).RunAsync("history", "batman", "-f", "json");
        Assert.EndsWith(
            """, {"TL": 2, "LSN": 67110808, "Reason": "by hand", "Timestamp": "", "New Leader": ""}]""" + "\n",
            result.Out,
            Ordinal
        );
    }

    [Fact]
    public async Task PrintsNoRows_WhenHistoryIsMissing()
    {
        var json = await new InProcessCtl(SampleClusters.ThreeMembers()).RunAsync("history", "batman", "-f", "json");
        Assert.Equal("[]\n", json.Out);
        var pretty = await new InProcessCtl(SampleClusters.ThreeMembers()).RunAsync("history", "batman");
        Assert.Equal(4, pretty.Out.Split('\n', StringSplitOptions.RemoveEmptyEntries).Length);
    }
}
