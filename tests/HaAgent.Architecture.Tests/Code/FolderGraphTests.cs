using HaAgent.Architecture.Tests.Sources;

namespace HaAgent.Architecture.Tests.Code;

public class FolderGraphTests
{
    [Fact]
    public void NoProjectHasAnImportCycle()
    {
        var cycles = SourceFile
            .All.GroupBy(file => file.Project)
            .SelectMany(project => new FolderGraph([.. project]).FindCycles());

        Findings.AssertNone(cycles, "These folders import each other. Move the shared types to a lower folder.");
    }

    [Theory]
    [InlineData("using P.A; class Y;", 2)]
    [InlineData("using static P.A.X; class Y;", 2)]
    [InlineData("class Y { A.X x; }", 2)]
    [InlineData("class Y { Root root; }", 3)]
    [InlineData("class Y { int N => other.X; }", 0)]
    public void FindsTheDependenciesOfACycle(string source, int expected)
    {
        var graph = new FolderGraph([
            new SourceFile("src/P/Root.cs", "using P.A; class Root;"),
            new SourceFile("src/P/A/X.cs", "using P.B; class X;"),
            new SourceFile("src/P/B/Y.cs", source),
        ]);

        Assert.Equal(expected, graph.FindCycles().Count());
    }
}
