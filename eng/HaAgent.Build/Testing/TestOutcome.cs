namespace HaAgent.Build.Testing;

internal enum Verdict
{
    Passed,
    Failed,
    Skipped,
}

/// <summary>The result of a test, of a mutant, or of a step that failed outside of any test.</summary>
/// <param name="Details">The failure message or the reason for the skip. Empty for a test that passed.</param>
internal sealed record TestOutcome(string Name, Verdict Verdict, TimeSpan Duration, string Details = "")
{
    public static TestOutcome Failure(string name, string details) => new(name, Verdict.Failed, TimeSpan.Zero, details);

    public static TestOutcome Skip(string name, string reason) => new(name, Verdict.Skipped, TimeSpan.Zero, reason);
}
