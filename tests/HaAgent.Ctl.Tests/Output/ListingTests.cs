using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Output;

public class ListingTests
{
    [Fact]
    public async Task Is_one_line_of_json_with_keys_in_the_order_of_columns_and_without_empty_ones()
    {
        var result = await new Call(Given.Batman()).RunAsync("list", "batman", "--format=json");
        Assert.Equal(
            """[{"Cluster": "batman", "Member": "postgresql0", "Host": "127.0.0.1:5432", "Role": "Leader", "State": "running", "TL": 5}, """
                + """{"Cluster": "batman", "Member": "postgresql1", "Host": "127.0.0.1:5433", "Role": "Replica", "State": "streaming", "TL": 5, """
                + "\"Receive LSN\": \"0/40004E8\", \"Receive Lag\": 0, \"Replay LSN\": \"0/40004E8\", \"Replay Lag\": 0}]\n",
            result.Out
        );
    }

    [Fact]
    public async Task Escapes_all_but_ascii_in_json()
    {
        var result = await new Call(Given.Batman(), "Ünïcode😀").RunAsync("list", "Ünïcode😀", "-fjson");
        Assert.Contains("""{"Cluster": "\u00dcn\u00efcode\ud83d\ude00", """, result.Out, Ordinal);
    }

    [Fact]
    public async Task Is_tab_separated_text_without_quotes()
    {
        var result = await new Call(Given.Batman()).RunAsync("list", "batman", "-f", "tsv");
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
    public async Task Is_yaml_with_sorted_keys_and_an_empty_line_after_it(string format)
    {
        var result = await new Call(Given.Batman()).RunAsync("list", "batman", "-f", format);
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
    public async Task Gives_wide_characters_two_columns()
    {
        var result = await new Call(Given.Batman(), "b").With("b", WithMember("日本")).RunAsync("list", "b");
        Assert.Contains("| 日本        | 10.0.0.9:5432  |", result.Out, Ordinal);
    }

    private static StoredCluster WithMember(string name)
    {
        var cluster = Given.Batman();
        cluster["members/" + name] = Given.Replica("10.0.0.9");
        return cluster;
    }
}
