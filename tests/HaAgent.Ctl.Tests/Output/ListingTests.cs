using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Output;

public class ListingTests
{
    [Fact]
    public async Task PrintsJsonInColumnOrderWithoutEmptyValues()
    {
        var result = await new InProcessCtl(SampleClusters.TwoMembers()).RunAsync("list", "batman", "--format=json");
        Assert.Equal(
            """[{"Cluster": "batman", "Member": "postgresql0", "Host": "127.0.0.1:5432", "Role": "Leader", "State": "running", "TL": 5}, """
                + """{"Cluster": "batman", "Member": "postgresql1", "Host": "127.0.0.1:5433", "Role": "Replica", "State": "streaming", "TL": 5, """
                + "\"Receive LSN\": \"0/40004E8\", \"Receive Lag\": 0, \"Replay LSN\": \"0/40004E8\", \"Replay Lag\": 0}]\n",
            result.Out
        );
    }

    [Fact]
    public async Task EscapesNonAsciiCharactersInJson()
    {
        var result = await new InProcessCtl(SampleClusters.TwoMembers(), "Ünïcode😀").RunAsync(
            "list",
            "Ünïcode😀",
            "-fjson"
        );
        Assert.Contains("""{"Cluster": "\u00dcn\u00efcode\ud83d\ude00", """, result.Out, Ordinal);
    }

    [Fact]
    public async Task PrintsTsvWithoutQuotes()
    {
        var result = await new InProcessCtl(SampleClusters.TwoMembers()).RunAsync("list", "batman", "-f", "tsv");
        Assert.Equal(
            "Cluster\tMember\tHost\tRole\tState\tTL\tReceive LSN\tReceive Lag\tReplay LSN\tReplay Lag\n"
                + "batman\tpostgresql0\t127.0.0.1:5432\tLeader\trunning\t5\t\t\t\t\n"
                + "batman\tpostgresql1\t127.0.0.1:5433\tReplica\tstreaming\t5\t0/40004E8\t0\t0/40004E8\t0\n",
            result.Out
        );
    }

    [Theory]
    [InlineData("yaml")]
    [InlineData("yml")]
    public async Task PrintsYamlWithSortedKeysAndEmptyLine(string format)
    {
        var result = await new InProcessCtl(SampleClusters.TwoMembers()).RunAsync("list", "batman", "-f", format);
        Assert.Equal(
            """
            - Cluster: batman
              Host: 127.0.0.1:5432
              Member: postgresql0
              Role: Leader
              State: running
              TL: 5
            - Cluster: batman
              Host: 127.0.0.1:5433
              Member: postgresql1
              Receive LSN: 0/40004E8
              Receive Lag: 0
              Replay LSN: 0/40004E8
              Replay Lag: 0
              Role: Replica
              State: streaming
              TL: 5


            """,
            result.Out
        );
    }

    [Fact]
    public async Task GivesWideCharactersTwoColumns()
    {
        var result = await new InProcessCtl(SampleClusters.TwoMembers(), "b")
            .WithCluster("b", CreateClusterWithMember("日本"))
            .RunAsync("list", "b");
        Assert.Contains("| 日本        | 10.0.0.9:5432  |", result.Out, Ordinal);
    }

    private static FakeClusterDcs CreateClusterWithMember(string name)
    {
        var cluster = SampleClusters.TwoMembers();
        cluster["members/" + name] = SampleClusters.ReplicaMemberJson("10.0.0.9");
        return cluster;
    }
}
