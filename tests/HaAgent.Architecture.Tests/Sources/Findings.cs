namespace HaAgent.Architecture.Tests.Sources;

internal static class Findings
{
    /// <summary>Fails if there are findings, and lists all of them. <c>Assert.Empty</c> would show only five.</summary>
    public static void AssertNone(IEnumerable<string> findings, string advice)
    {
        var lines = findings.ToList();
        Assert.True(lines.Count == 0, $"{advice}\n{string.Join('\n', lines)}");
    }
}
