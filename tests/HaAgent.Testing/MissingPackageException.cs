namespace HaAgent.Testing;

/// <summary>Thrown when a test needs a program that is not installed.</summary>
/// <remarks>
/// xUnit.net reports the test as skipped. If <c>HAAGENT_TEST_REQUIRE_SERVERS</c> is set, as it is by <c>build.sh</c>,
/// the test fails instead.
/// </remarks>
/// <param name="program">The missing program.</param>
/// <param name="package">The Debian package that provides the program.</param>
public sealed class MissingPackageException(string program, string package)
    : Exception($"{SkipPrefix}{program} is not installed. Install the package \"{package}\".")
{
    /// <summary>xUnit.net skips a test that throws an exception whose message starts with this token.</summary>
    private const string DynamicSkipToken = "$XunitDynamicSkip$";

    private static string SkipPrefix =>
        Environment.GetEnvironmentVariable("HAAGENT_TEST_REQUIRE_SERVERS") is null or "" ? DynamicSkipToken : "";
}
