namespace HaAgent.Build.Common;

internal static class ContinuousIntegration
{
    /// <summary>Whether the variable <c>CI</c> is set, as it is by <c>.ci/run</c> and by GitHub Actions.</summary>
    public static bool IsActive => !string.IsNullOrEmpty(Environment.GetEnvironmentVariable("CI"));
}
