using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Commands;

namespace HaAgent.Ctl.Tests.Manual;

public class ManPageTests
{
    /// <summary><c>./build.sh man</c> sets this variable to make the test regenerate the committed man page.</summary>
    private const string RegenerateVariable = "HAAGENT_WRITE_MAN";

    [Fact]
    public async Task CommittedFileIsUpToDate()
    {
        var file = Path.Combine(FindRepository(), "packaging/man/haagentctl.1");
        var page = ManPage.Render(CommonOptions.Global, CommandRegistry.Specs);
        if (Environment.GetEnvironmentVariable(RegenerateVariable) == "1")
        {
            await File.WriteAllTextAsync(file, page, TestContext.Current.CancellationToken);
        }

        Assert.True(
            File.Exists(file) && await File.ReadAllTextAsync(file, TestContext.Current.CancellationToken) == page,
            "packaging/man/haagentctl.1 is out of date: run ./build.sh man"
        );
    }

    [Fact]
    public void DocumentsEveryCommandAndOption()
    {
        var page = ManPage.Render(CommonOptions.Global, CommandRegistry.Specs);
        Assert.All(CommandRegistry.All, command => AssertDocumentsOptions(page, command.Spec));
        Assert.All(page.Split('\n').Where(line => line.StartsWith('.')), line =>
            Assert.Matches(@"^\.(\\""|[A-Z]{1,2}\b|in\b)", line)
        );
    }

    private static void AssertDocumentsOptions(string page, CommandSpec spec)
    {
        var rest = page[page.IndexOf($".SS \"{Escape(spec.Name)} (", Ordinal)..];
        var nextHeading = rest.IndexOf("\n.S", 1, Ordinal);
        var section = nextHeading > 0 ? rest[..nextHeading] : rest;
        var names = spec.Options.Where(option => option.Names[0] != "--help").SelectMany(option => option.Names);
        Assert.All(names, name => Assert.Contains(Escape(name), section, Ordinal));
    }

    private static string Escape(string text) => text.Replace("-", "\\-", Ordinal);

    private static string FindRepository()
    {
        var directory = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(directory, "HaAgent.sln")))
        {
            directory = Path.GetDirectoryName(directory)
                ?? throw new InvalidOperationException("The tests run outside of the repository.");
        }

        return directory;
    }
}
