using System.Globalization;
using HaAgent.Core.Tests.Decisions.Examples;

namespace HaAgent.Core.Tests.Decisions.Document;

/// <summary>What an operator looks rule ids up in is what the program does.</summary>
public class The_document_of_decisions
{
    /// <summary>Set by <c>./build.sh decisions</c>: write it instead of comparing.</summary>
    private const string WriteIt = "HAAGENT_WRITE_DECISIONS";

    private static readonly string Repository = FindRepository();

    [Fact]
    public void Is_what_the_rules_say()
    {
        CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
        var file = Path.Combine(Repository, "docs/decisions.md");
        var rendered = new DecisionsDocument(Source(), Every_rule.Examples).Render();
        if (Environment.GetEnvironmentVariable(WriteIt) == "1")
        {
            File.WriteAllText(file, rendered);
        }

        Assert.True(
            File.Exists(file) && File.ReadAllText(file) == rendered,
            "docs/decisions.md is not current: ./build.sh decisions"
        );
    }

    private static RuleSource Source() => new(Path.Combine(Repository, "src/HaAgent.Core"));

    private static string FindRepository()
    {
        var folder = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(folder, "HaAgent.sln")))
        {
            folder = Path.GetDirectoryName(folder)
                ?? throw new InvalidOperationException("The tests run outside of the repository.");
        }

        return folder;
    }
}
