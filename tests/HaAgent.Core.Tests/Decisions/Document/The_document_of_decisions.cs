namespace HaAgent.Core.Tests.Decisions.Document;

/// <summary>Checks that docs/decisions.md matches the rules.</summary>
public class The_document_of_decisions
{
    /// <summary><c>./build.sh decisions</c> sets this environment variable to regenerate the document.</summary>
    private const string WriteIt = "HAAGENT_WRITE_DECISIONS";

    private static readonly string Repository = FindRepository();

    [Fact]
    public void Is_what_the_rules_say()
    {
        var file = Path.Combine(Repository, "docs/decisions.md");
        var rendered = DecisionsDocument.Render();
        if (Environment.GetEnvironmentVariable(WriteIt) == "1")
        {
            File.WriteAllText(file, rendered);
        }

        Assert.True(
            File.Exists(file) && File.ReadAllText(file) == rendered,
            "docs/decisions.md is outdated: run ./build.sh decisions"
        );
    }

    private static string FindRepository()
    {
        var folder = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(folder, "HaAgent.sln")))
        {
            folder = Path.GetDirectoryName(folder)
                ?? throw new InvalidOperationException("The tests are not running inside the repository.");
        }

        return folder;
    }
}
