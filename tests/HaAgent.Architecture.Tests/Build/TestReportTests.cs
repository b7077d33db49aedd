using HaAgent.Build.Testing;

namespace HaAgent.Architecture.Tests.Build;

/// <summary>The path from an xUnit.net report to the last line and the exit code of a test run.</summary>
public class TestReportTests
{
    private const string Report = """
        <assemblies><assembly>
          <errors>
            <error type="test-collection-cleanup" name="Shared"><failure><message>two writers</message></failure></error>
          </errors>
          <collection>
            <test name="A.Passes" result="Pass" time="1.5" />
            <test name="A.IsExplicit" result="NotRun" time="0" />
            <test name="A.IsSkipped" result="Skip" time="0"><reason>Install \"etcd\".</reason></test>
            <test name="A.Fails" result="Fail" time="2.5">
              <failure><message>Expected: 1\nActual: 2</message></failure>
            </test>
          </collection>
        </assembly></assemblies>
        """;

    [Fact]
    public void CountsAnErrorOutsideOfATestAsAFailure()
    {
        var (exitCode, lines) = Summarize(XunitReport.Parse(Report));

        Assert.Equal((1, "1 passed, 2 failed, 1 skipped"), (exitCode, lines[^1]));
        Assert.Contains("two writers", lines);
    }

    [Fact]
    public void PrintsFailureMessagesAndSkipReasonsUnescaped()
    {
        var (_, lines) = Summarize(XunitReport.Parse(Report));

        Assert.Contains("Actual: 2", lines);
        Assert.Contains("Install \"etcd\".", lines);
    }

    [Fact]
    public void ListsTheTenSlowestTestsInOrder()
    {
        var (exitCode, lines) = Summarize(
            [.. Enumerable.Range(1, 12).Select(n => new TestOutcome($"T{n}", Verdict.Passed, TimeSpan.FromSeconds(n)))]);

        var slowest = lines.Where(line => line.Contains(" s  T", StringComparison.Ordinal)).ToList();
        Assert.Equal((0, 10, "12.0 s  T12", "3.0 s  T3"), (exitCode, slowest.Count, slowest[0], slowest[^1]));
    }

    private static (int ExitCode, string[] Lines) Summarize(IReadOnlyList<TestOutcome> outcomes)
    {
        var output = new StringWriter();
        var summary = new TestSummary(output);
        summary.Add("suite", outcomes, TimeSpan.Zero);
        var exitCode = summary.Print();
        return (exitCode, output.ToString().Trim().Split('\n', StringSplitOptions.TrimEntries));
    }
}
