using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Packages;

/// <summary>The files that <c>./build.sh package</c> has written.</summary>
internal static class BuiltPackages
{
    private static readonly TimeSpan ToolTimeout = TimeSpan.FromMinutes(15);

    /// <summary>The directory in <c>HAAGENT_PACKAGES</c>. Skips the test if that variable is not set.</summary>
    public static string Directory
    {
        get
        {
            var directory = Environment.GetEnvironmentVariable("HAAGENT_PACKAGES");
            Assert.SkipWhen(
                string.IsNullOrEmpty(directory),
                "This test needs the packages. Run \"./build.sh package\", then \"./build.sh test-packages\"."
            );
            return directory;
        }
    }

    /// <summary>Returns the only file that matches a wildcard pattern.</summary>
    public static string Find(string pattern) => Assert.Single(System.IO.Directory.GetFiles(Directory, pattern));

    /// <summary>Runs a bash script that must succeed, and returns its trimmed output.</summary>
    /// <param name="arguments">The values of <c>$1</c>, <c>$2</c> and so on.</param>
    public static async Task<string> RunScriptAsync(string script, params string[] arguments)
    {
        string[] commandLine = ["-euo", "pipefail", "-c", script, "bash", .. arguments];
        return (await CommandRunner.RunAsync("bash", commandLine, ToolTimeout)).EnsureSuccess().Out.Trim();
    }
}
