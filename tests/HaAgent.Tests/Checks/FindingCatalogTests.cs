using HaAgent.Model.Findings;
using HaAgent.Testing;

namespace HaAgent.Tests.Checks;

public class FindingCatalogTests
{
    [Fact]
    public void HasOneSectionInTheManualForEachId()
    {
        var headings = File.ReadLines(Path.Combine(Checkout.RootDirectory!, "docs/reference/findings.md"))
            .Where(line => line.StartsWith("### ", StringComparison.Ordinal));

        Assert.Equal(FindingCatalog.All.Select(kind => $"### {kind.Id}").Order(), headings.Order());
    }

    [Fact]
    public void NamesOnlyKnownSymptoms() =>
        Assert.Empty(
            FindingCatalog.All.SelectMany(kind => kind.Explains).Except(FindingCatalog.All.Select(kind => kind.Id))
        );

    [Fact]
    public void HasNoFindingThatExplainsItself()
    {
        Assert.All(FindingCatalog.All, kind => Follow([kind.Id]));

        static void Follow(string[] chain)
        {
            foreach (var symptom in FindingCatalog.Find(chain[^1])?.Explains ?? [])
            {
                Assert.DoesNotContain(symptom, chain);
                Follow([.. chain, symptom]);
            }
        }
    }
}
