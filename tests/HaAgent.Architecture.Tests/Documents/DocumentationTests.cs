using System.Text.RegularExpressions;
using HaAgent.Architecture.Tests.Sources;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace HaAgent.Architecture.Tests.Documents;

public partial class DocumentationTests
{
    [Fact]
    public void LinksLeadToExistingFilesAndHeadings()
    {
        var broken =
            from document in Repository.Documents
            from link in Link().Matches(File.ReadAllText(document))
            let target = link.Groups["target"].Value
            where !target.Contains("://", StringComparison.Ordinal) && !Exists(target, relativeTo: document)
            select $"{Repository.Relative(document)}: {target}";

        Findings.AssertNone(broken, "These links are broken.");
    }

    [Fact]
    public void SourcesCiteOnlyExistingPages()
    {
        var solution = Path.Join(Repository.Root, "HaAgent.sln");
        var broken =
            from file in SourceFile.All
            from citation in CitedPage().Matches(file.Text)
            where !Exists(citation.Value, relativeTo: solution)
            select $"{file.Path}: {citation.Value}";

        Findings.AssertNone(broken, "Cite an existing page by its path from the root of the repository.");
    }

    [Fact]
    public void EachExcuseLinksToLimitation()
    {
        var solution = Path.Join(Repository.Root, "HaAgent.sln");
        var table = File.ReadAllText(Path.Join(Repository.Root, "tests/HaAgent.Simulation/Checkers/Excuses.cs"));
        var links = table.Split('"').Where(text => text.StartsWith("docs/", StringComparison.Ordinal)).ToList();

        Assert.NotEmpty(links);
        Findings.AssertNone(links.Where(link => !Exists(link, relativeTo: solution)), "These sections do not exist.");
    }

    [Fact]
    public void EachAlertLinksToTroubleshootingSection()
    {
        const string Key = "runbook_url: ";
        var solution = Path.Join(Repository.Root, "HaAgent.sln");
        var rules = File.ReadAllText(Path.Join(Repository.Root, "packaging/monitoring/haagent.rules.yml"));
        var broken =
            from alert in rules.Split("- alert: ").Skip(1)
            let lines = alert.Split('\n', StringSplitOptions.TrimEntries)
            let link = lines.FirstOrDefault(line => line.StartsWith(Key, StringComparison.Ordinal))
            where
                link is null
                || !Exists(
                    link[Key.Length..].Replace("{{ $labels.id }}", "read_only", StringComparison.Ordinal),
                    relativeTo: solution
                )
            select lines[0];

        Findings.AssertNone(broken, "These alerts have no runbook_url that leads to an existing section.");
    }

    [Fact]
    public void CitedRuleIdsExist()
    {
        var known = RuleId().Matches(ReadPage("develop/rules.md")).Select(id => id.Value).ToHashSet();
        var unknown =
            from document in Repository.Documents
            from id in RuleId().Matches(File.ReadAllText(document))
            where !known.Contains(id.Value)
            select $"{Repository.Relative(document)}: {id.Value}";

        Findings.AssertNone(unknown, "docs/develop/rules.md has no rules with these ids.");
    }

    [Fact]
    public void IndexListsEachDecisionRecord()
    {
        var listed = Link().Matches(ReadPage("develop/adr/index.md")).Select(link => link.Groups["target"].Value);
        var records = Repository.Files("docs/develop/adr", "0*.md").Select(file => Path.GetFileName(file)).ToList();

        Assert.NotEmpty(records);
        Findings.AssertNone(records.Except(listed), "Add these records to docs/develop/adr/index.md.");
    }

    [Fact]
    public void EachInvariantNamesExistingTests()
    {
        var text = ReadPage("develop/invariants.md");
        var invariants = InvariantRow().Matches(text).Select(row => row.Groups["id"].Value).Distinct();
        var testTable = text[text.IndexOf("| id | tests |", StringComparison.OrdinalIgnoreCase)..];
        var testsById = InvariantRow()
            .Matches(testTable)
            .ToDictionary(row => row.Groups["id"].Value, row => TestName().Matches(row.Value));
        var methods = SourceFile.All.SelectMany(QualifiedMethodNames).ToHashSet();

        Assert.Equal(invariants, testsById.Keys);
        Assert.All(testsById.Values, Assert.NotEmpty);
        var cited = testsById.Values.SelectMany(tests => tests).Select(test => test.Groups["name"].Value);
        Findings.AssertNone(cited.Except(methods), "docs/develop/invariants.md names tests that do not exist.");
    }

    [Theory]
    [InlineData("Guarantees")]
    [InlineData("Operations")]
    public void EachGuaranteeNamesExistingTests(string heading)
    {
        var guarantees = ReadSection("failures/guarantees.md", heading).Split("\n- ")[1..];
        var table = ReadSection("develop/invariants.md", "Tests for the guarantees");
        var testedClaims = GuaranteeRow()
            .Matches(table)
            .Where(row => TestName().IsMatch(row.Value))
            .Select(row => $"**{row.Groups["claim"].Value}")
            .ToList();
        var methods = SourceFile.All.SelectMany(QualifiedMethodNames);

        Assert.NotEmpty(guarantees);
        Findings.AssertNone(
            guarantees.Where(text => !testedClaims.Exists(claim => text.StartsWith(claim, StringComparison.Ordinal))),
            "docs/develop/invariants.md needs a row with the first words of each of these guarantees, and a test."
        );
        var cited = TestName().Matches(table).Select(test => test.Groups["name"].Value);
        Findings.AssertNone(cited.Except(methods), "docs/develop/invariants.md names tests that do not exist.");
    }

    [Fact]
    public void TroubleshootingQuotesOnlyExistingMessages()
    {
        var sources = SourceFile.All.Where(file => file.IsProduct).ToList();
        var quoted = Symptom()
            .Matches(ReadPage("diagnose/troubleshooting.md"))
            .SelectMany(symptom => symptom.Value.Split('`').Where((_, index) => index % 2 == 1))
            .SelectMany(message => message.Split("..."))
            .ToList();

        Assert.NotEmpty(quoted);
        Findings.AssertNone(
            quoted.Where(text => !sources.Exists(file => file.Text.Contains(text, StringComparison.Ordinal))),
            "docs/diagnose/troubleshooting.md quotes messages that no program prints."
        );
    }

    private static string ReadPage(string name) => File.ReadAllText(Path.Join(Repository.Root, "docs", name));

    private static string ReadSection(string page, string heading) =>
        ReadPage(page).Split($"\n## {heading}\n")[1].Split("\n## ")[0];

    private static IEnumerable<string> QualifiedMethodNames(SourceFile file) =>
        from type in file.Find<ClassDeclarationSyntax>()
        from method in type.Members.OfType<MethodDeclarationSyntax>()
        select $"{type.Identifier}.{method.Identifier}";

    private static bool Exists(string target, string relativeTo)
    {
        var parts = target.Split('#');
        var path = parts[0] == "" ? relativeTo : Path.Join(Path.GetDirectoryName(relativeTo), parts[0]);
        return Path.Exists(path) && (parts.Length == 1 || FindAnchors(path).Contains(parts[1]));
    }

    /// <summary>Returns the anchors that GitHub generates for the headings of a page.</summary>
    private static IEnumerable<string> FindAnchors(string page) =>
        Heading()
            .Matches(File.ReadAllText(page))
            .Select(heading => Punctuation().Replace(heading.Groups["text"].Value, ""))
            .Select(text => text.Replace(' ', '-').ToLowerInvariant());

    [GeneratedRegex(@"(?m)^\| (?<id>[SL]\d) \|.*")]
    private static partial Regex InvariantRow();

    [GeneratedRegex(@"(?m)^\| (?<claim>[^|]+) \|.*")]
    private static partial Regex GuaranteeRow();

    [GeneratedRegex(@"(?m)^- \*\*.*?\*\*")]
    private static partial Regex Symptom();

    [GeneratedRegex(@"`(?<name>\w+\.\w+)`")]
    private static partial Regex TestName();

    [GeneratedRegex(@"\]\((?<target>[^)\s]+)\)")]
    private static partial Regex Link();

    [GeneratedRegex(@"(?<=//.*)(?<![\w/.-])[\w/-]+\.md(#[\w-]+)?")]
    private static partial Regex CitedPage();

    [GeneratedRegex(@"(?<![\w/-])[A-Z]\d\d\b")]
    private static partial Regex RuleId();

    [GeneratedRegex(@"(?m)^#+ (?<text>.*)")]
    private static partial Regex Heading();

    [GeneratedRegex(@"[^\w -]")]
    private static partial Regex Punctuation();
}
