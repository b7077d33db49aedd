using HaAgent.Core.Replication;

namespace HaAgent.Core.Tests.Replication;

public class Names_of_synchronous_standbys
{
    [Theory]
    [InlineData("", 0, "", false)]
    [InlineData("  ", 0, "", false)]
    [InlineData("a", 1, "a", false)]
    [InlineData("a, b ,c", 1, "a|b|c", false)]
    [InlineData("2 (a,b)", 2, "a|b", false)]
    [InlineData("2(a,b)", 2, "a|b", false)]
    [InlineData("FIRST 2 (a,b)", 2, "a|b", false)]
    [InlineData(" any 1 ( \"node-1\" , B )\n", 1, "node-1|B", true)]
    [InlineData("\"first\",\"a \"\"b\"\", c\"", 1, "first|a \"b\", c", false)]
    [InlineData("1, 2", 1, "1|2", false)]
    [InlineData("anyone, first$", 1, "anyone|first$", false)]
    [InlineData("ANY 2 (a, A)", 2, "a", true)]
    [InlineData("Zürich", 1, "Zürich", false)]
    [InlineData(SyncNames.Placeholder, 1, "", false)]
    [InlineData("ANY 1 (" + SyncNames.Placeholder + ")", 1, "", true)]
    public void Are_read_as_PostgreSQL_reads_them(string text, int needed, string names, bool isQuorum)
    {
        var read = SyncNames.Parse(text)!;
        Assert.Equal((needed, names, isQuorum), (read.Needed, string.Join('|', read.Names), read.IsQuorum));
    }

    [Theory]
    [InlineData("*")]
    [InlineData("\"*\"")]
    [InlineData("ANY 1 (*)")]
    [InlineData("2 (a, *)")]
    public void Say_nothing_where_any_server_may_confirm(string text)
    {
        var read = SyncNames.Parse(text)!;
        Assert.True(read is { Needed: 0, Names.IsEmpty: true });
    }

    [Theory]
    [InlineData("any")]
    [InlineData("first, a")]
    [InlineData("a b")]
    [InlineData("node-1")]
    [InlineData("0 (a)")]
    [InlineData("99999999999 (a)")]
    [InlineData("ANY (a)")]
    [InlineData("ANY1 (a)")]
    [InlineData("2 (a,b")]
    [InlineData("2 ()")]
    [InlineData("a,")]
    [InlineData("\"a")]
    public void Are_off_where_PostgreSQL_would_not_take_them(string text) => Assert.Null(SyncNames.Parse(text));

    [Theory]
    [InlineData(0, "", false, false, "")]
    [InlineData(0, "", false, true, SyncNames.Placeholder)]
    [InlineData(1, "", false, true, SyncNames.Placeholder)]
    [InlineData(1, "", true, true, "ANY 1 (" + SyncNames.Placeholder + ")")]
    [InlineData(1, "a", false, false, "a")]
    [InlineData(2, "a", false, false, "2 (a)")]
    [InlineData(2, "b|a", false, true, "2 (a,b)")]
    [InlineData(1, "a", true, false, "ANY 1 (a)")]
    [InlineData(1, "b|B|a", true, false, "ANY 1 (B,a,b)")]
    [InlineData(
        1,
        "node-1|First|any|1a|a$|x\"y",
        true,
        false,
        "ANY 1 (\"1a\",\"First\",a$,\"any\",\"node-1\",\"x\"\"y\")"
    )]
    public void Are_written_as_Patroni_writes_them(
        int needed,
        string names,
        bool isQuorum,
        bool isStrict,
        string expected
    )
    {
        var written = SyncNames.Write(
            new(needed, [.. names.Split('|', StringSplitOptions.RemoveEmptyEntries)], isQuorum),
            isStrict
        );
        Assert.Equal(expected, written);
        Assert.NotNull(SyncNames.Parse(written));
    }
}
