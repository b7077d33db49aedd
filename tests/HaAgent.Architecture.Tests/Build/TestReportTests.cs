using HaAgent.Build.Testing;

namespace HaAgent.Architecture.Tests.Build;

/// <summary>The path from an xUnit.net report to the last line and the exit code of a test run.</summary>
public class TestReportTests
{
    private const string Report = """
        <assemblies><assembly>
          <errors>
            <error type="test-collection-cleanup" name="Shared">
              <failure><message>two writers</message></failure>
            </error>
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
        var tests = Enumerable
            .Range(1, 12)
            .Select(seconds => new TestOutcome($"T{seconds}", TestVerdict.Passed, TimeSpan.FromSeconds(seconds)));

        var (exitCode, lines) = Summarize([.. tests]);

        var slowest = lines.Where(line => line.Contains(" s  T", StringComparison.Ordinal)).ToList();
        Assert.Equal((0, 10, "12.0 s  T12", "3.0 s  T3"), (exitCode, slowest.Count, slowest[0], slowest[^1]));
    }

    [Theory]
    [InlineData(0, null, "without writing its report")]
    [InlineData(0, 0, "ran no test")]
    [InlineData(134, 1, "although no test failed")]
    [InlineData(124, 1, "timed out")]
    public void FailsASuiteThatEndedAbnormally(int exitCode, int? passed, string cause)
    {
        var test = new TestOutcome("T", TestVerdict.Passed, TimeSpan.Zero);
        var reported = passed is { } count ? Enumerable.Repeat(test, count).ToList() : null;

        Assert.Contains(
            cause,
            TestRunner.FindUnreportedFailure(new("P"), exitCode, reported),
            StringComparison.Ordinal
        );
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
