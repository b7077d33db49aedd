using HaAgent.Architecture.Tests.Sources;

namespace HaAgent.Architecture.Tests.Code;

public class CodeLimitsTests
{
    [Fact]
    public void LinesFitTheColumnLimit() =>
        Check(CodeLimits.FindWideLines, "// " + new string('x', CodeLimits.MaxColumns), "Wrap these lines.");

    [Fact]
    public void MethodsAreShort()
    {
        var statements = string.Concat(Enumerable.Repeat("M();\n", CodeLimits.MaxProductMethodLines + 1));
        Check(CodeLimits.FindLongMethods, $"class C {{ void M() {{ {statements} }} }}", "Split these methods.");
    }

    [Fact]
    public void NestingIsShallow() =>
        Check(
            CodeLimits.FindDeepNesting,
            "class C { void M() { if (a) while (b) for (;;) if (c) M(); } }",
            "Use guard clauses or extract a method."
        );

    [Fact]
    public void TernariesAreNotNested() =>
        Check(CodeLimits.FindNestedTernaries, "var x = a ? 1 : b ? 2 : 3;", "Use guard clauses or a switch.");

    [Fact]
    public void ConstructorsHaveFewParameters() =>
        Check(
            CodeLimits.FindLargeConstructors,
            "class C(int a, int b, int c, int d, int e, int f, int g);",
            "Group the parameters in a type, or split the class."
        );

    /// <summary>Asserts that the check detects the sample violation and finds none in the repository.</summary>
    private static void Check(Func<SourceFile, IEnumerable<string>> find, string violation, string advice)
    {
        Assert.Single(find(new SourceFile("src/Sample/Sample.cs", violation)));
        Findings.AssertNone(SourceFile.All.SelectMany(find), advice);
    }
}
