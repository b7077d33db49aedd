using HaAgent.Ctl.Editing;
using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Editing;

public class UnifiedDiffTests
{
    [Fact]
    public async Task IsColoredAndPaged_WhenOutputIsTerminal()
    {
        using var directory = new CtlTestDirectory();
        var pager = directory.WriteScript("pager", $"cat >'{directory.Path}/shown'");
        var result = await new InProcessCtl(SampleClusters.ThreeMembers())
        {
            OutputIsTerminal = true,
            Environment = new() { ["PAGER"] = pager },
        }.RunAsync("edit-config", "batman", "--force", "-s", "ttl=60");
        Assert.Equal("Configuration changed\n", result.Out);
        Assert.Contains("\u001b[31m-ttl: 30\u001b[0m\n\u001b[32m+ttl: 60\u001b[0m\n", directory.Read("shown"), Ordinal);
    }

    [Fact]
    public async Task IsNotColored_WhenNoColorIsSet()
    {
        using var directory = new CtlTestDirectory();
        var pager = directory.WriteScript("pager", $"cat >'{directory.Path}/shown'");
        await new InProcessCtl(SampleClusters.ThreeMembers())
        {
            OutputIsTerminal = true,
            Environment = new() { ["PAGER"] = pager, ["NO_COLOR"] = "1" },
        }.RunAsync("edit-config", "batman", "--force", "-s", "ttl=60");
        Assert.Contains("\n-ttl: 30\n+ttl: 60\n", directory.Read("shown"), Ordinal);
    }

    [Fact]
    public async Task Fails_WhenTerminalHasNoPager()
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers()) { OutputIsTerminal = true }.RunAsync(
            "edit-config",
            "batman",
            "--force",
            "-s",
            "ttl=60"
        );
        Assert.Equal(1, result.ExitCode);
        Assert.StartsWith(
            "Error: No pager could be found. Either set PAGER environment variable",
            result.Error,
            Ordinal
        );
    }

    [Theory]
    [InlineData("", "a\n", "@@ -0,0 +1 @@\n+a\n")]
    [InlineData("a\n", "", "@@ -1 +0,0 @@\n-a\n")]
    [InlineData("a\nb\n", "a\nc\n", "@@ -1,2 +1,2 @@\n a\n-b\n+c\n")]
    [InlineData("a\n", "b\n", "@@ -1 +1 @@\n-a\n+b\n")]
    [InlineData("a:\nb: 1\n", "a:\n  b: 1\n", "@@ -1,2 +1,2 @@\n a:\n-b: 1\n+  b: 1\n")]
    [InlineData(
        "1\n2\n3\n4\n5\n6\n7\n8\n9\n",
        "x\n1\n2\n3\n4\n5\n6\n7\n8\n9\ny\n",
        "@@ -1,3 +1,4 @@\n+x\n 1\n 2\n 3\n@@ -7,3 +8,4 @@\n 7\n 8\n 9\n+y\n"
    )]
    [InlineData("1\n2\n3\n4\n5\n6\n", "x\n1\n2\n3\n4\n5\n6\ny\n", "@@ -1,6 +1,8 @@\n+x\n 1\n 2\n 3\n 4\n 5\n 6\n+y\n")]
    public void HasThreeLinesOfContextAroundEachChange(string before, string after, string diff) =>
        Assert.Equal("--- \n+++ \n" + diff, UnifiedDiff.Create(before, after));

    [Fact]
    public void IsEmpty_WhenTextsAreEqual() => Assert.Equal("", UnifiedDiff.Create("a\nb\n", "a\nb\n"));
}
