using HaAgent.Model.Server;

namespace HaAgent.Model.Tests.Server;

public class SyncStandbyNamesSyntaxTests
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
    [InlineData(SyncStandbyNamesSyntax.Placeholder, 1, "", false)]
    [InlineData("ANY 1 (" + SyncStandbyNamesSyntax.Placeholder + ")", 1, "", true)]
    public void ParsesLikePostgres(string text, int needed, string names, bool isQuorum)
    {
        var read = SyncStandbyNamesSyntax.Parse(text)!;
        Assert.Equal((needed, names, isQuorum), (read.RequiredCount, string.Join('|', read.Names), read.IsQuorum));
    }

    [Theory]
    [InlineData("*")]
    [InlineData("\"*\"")]
    [InlineData("ANY 1 (*)")]
    [InlineData("2 (a, *)")]
    public void RequiresNoStandby_ForWildcard(string text)
    {
        var read = SyncStandbyNamesSyntax.Parse(text)!;
        Assert.True(read is { RequiredCount: 0, Names.IsEmpty: true });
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
    public void ReturnsNull_ForInvalidSyntax(string text) => Assert.Null(SyncStandbyNamesSyntax.Parse(text));

    [Theory]
    [InlineData(0, "", false, false, "")]
    [InlineData(0, "", false, true, SyncStandbyNamesSyntax.Placeholder)]
    [InlineData(1, "", false, true, SyncStandbyNamesSyntax.Placeholder)]
    [InlineData(1, "", true, true, "ANY 1 (" + SyncStandbyNamesSyntax.Placeholder + ")")]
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
    public void FormatsLikePatroni(int needed, string names, bool isQuorum, bool isStrict, string expected)
    {
        var written = SyncStandbyNamesSyntax.Format(
            new(needed, [.. names.Split('|', StringSplitOptions.RemoveEmptyEntries)], isQuorum),
            isStrict
        );
        Assert.Equal(expected, written);
        Assert.NotNull(SyncStandbyNamesSyntax.Parse(written));
    }
}
