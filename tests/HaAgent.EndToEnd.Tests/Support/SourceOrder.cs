using Xunit.Sdk;
using Xunit.v3;

namespace HaAgent.EndToEnd.Tests.Support;

/// <summary>
/// Runs the tests of a class in the order of its source file. Use it only where the tests change one deployment that
/// takes too long to create for each of them.
/// </summary>
public sealed class SourceOrder : ITestMethodOrderer
{
    public IReadOnlyCollection<TTestMethod?> OrderTestMethods<TTestMethod>(
        IReadOnlyCollection<TTestMethod?> testMethods
    )
        where TTestMethod : notnull, ITestMethod =>
        [
            .. testMethods.OrderBy(method =>
                (method as IXunitTestMethod)?.FactAttributes.Single().SourceLineNumber
                ?? throw new InvalidOperationException($"{method?.MethodName} has no line number.")
            ),
        ];
}
