using HaAgent.Model.Findings;
using HaAgent.Testing;

namespace HaAgent.Tests.Findings;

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
    public void HasNoFindingThatExplainsItself()
    {
        Assert.All(FindingCatalog.All, kind => Follow([kind]));

        static void Follow(FindingKind[] chain)
        {
            foreach (var symptom in CauseLinks.GetSymptoms(chain[^1]))
            {
                Assert.DoesNotContain(symptom, chain);
                Follow([.. chain, symptom]);
            }
        }
    }
}
