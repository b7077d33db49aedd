using HaAgent.Build.Linting;

namespace HaAgent.Architecture.Tests.Build;

public sealed class ScriptLintTests
{
    [Fact]
    public void RemovesOnlyTheTypeErrorsOfUncheckedFiles()
    {
        string[] removed = ["web/old.js(1,2): error TS2322: Type 'A' is not assignable.", "  Property 'b' is missing."];
        string[] kept =
        [
            "web/new.js(3,4): error TS2306: File 'web/old.js' is not a module.",
            "  The details of this error.",
            "error TS5023: Unknown compiler option.",
        ];

        Assert.Equal(kept, ScriptLint.RemoveErrorsIn(["web/old.js"], [.. removed, .. kept, .. removed]));
    }
}
