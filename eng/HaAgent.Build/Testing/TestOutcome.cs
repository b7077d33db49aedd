namespace HaAgent.Build.Testing;

internal enum TestVerdict
{
    Passed,
    Failed,
    Skipped,
}

/// <summary>The result of a test, of a mutant, or of a step that failed outside of any test.</summary>
/// <param name="Details">The failure message or the reason for the skip. Empty for a test that passed.</param>
internal sealed record TestOutcome(string Name, TestVerdict Verdict, TimeSpan Duration, string Details = "")
{
    /// <summary>Whether the test did not run again, because this run resumes one in which it passed.</summary>
    public bool IsFromEarlierRun { get; init; }

    public static TestOutcome Failure(string name, string details) =>
        new(name, TestVerdict.Failed, TimeSpan.Zero, details);

    public static TestOutcome Skip(string name, string reason) => new(name, TestVerdict.Skipped, TimeSpan.Zero, reason);
}
