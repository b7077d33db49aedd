using System.Text.RegularExpressions;
using HaAgent.Architecture.Tests.Sources;
using HaAgent.Model.Findings;

namespace HaAgent.Architecture.Tests.Code;

/// <summary>A finding that no test names can stop working without anyone noticing.</summary>
public partial class FindingCoverageTests
{
    [Fact]
    public void EachIdOccursInATest()
    {
        // An option that silences a finding does not show that anything raises it.
        var words = SourceFile
            .All.Where(file => file.Path.StartsWith("tests/", StringComparison.Ordinal))
            .SelectMany(file => file.Root.DescendantTokens())
            .SelectMany(token => Word().Matches(token.Text))
            .Select(match => match.Value)
            .ToHashSet();

        Findings.AssertNone(
            FindingCatalog.All.Select(kind => kind.Id).Where(id => !words.Contains(id)),
            "Write a test that raises the finding, and that names it by its ID."
        );
    }

    [GeneratedRegex(@"(?<!--skip |silence\.)\b[a-z_]+\b")]
    private static partial Regex Word();
}
