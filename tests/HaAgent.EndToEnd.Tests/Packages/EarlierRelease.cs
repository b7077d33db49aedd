namespace HaAgent.EndToEnd.Tests.Packages;

/// <summary>The release from which the upgrade tests of Ansible and Helm start, as its own build has made it.</summary>
internal static class EarlierRelease
{
    /// <summary>
    /// The directory in <c>HAAGENT_TEST_EARLIER_RELEASE</c>, which has <c>packaging</c>, <c>artifacts/publish</c> and
    /// <c>artifacts/packages</c>, or null if that variable is not set.
    /// </summary>
    public static string? Root =>
        Environment.GetEnvironmentVariable("HAAGENT_TEST_EARLIER_RELEASE") is { Length: > 0 } root ? root : null;

    /// <summary>Returns a path below <see cref="Root"/>. Fails the test if there is no earlier release.</summary>
    public static string GetPath(string path)
    {
        Assert.True(Root is not null, "Run this test with \"./build.sh test-ansible\" or \"test-kubernetes\".");
        return Path.Join(Root, path);
    }

    /// <summary>Returns the version of the earlier or the current executable <c>haagent</c>.</summary>
    public static async Task<string> ReadVersionAsync(string agent) =>
        (await BuiltPackages.RunScriptAsync("\"$1\" --version", agent)).Split(' ')[1];
}
