using HaAgent.Build.Common;
using HaAgent.Build.Compilation;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Servers;

/// <summary>Compiles the version of HaAgent from which the upgrade test starts, from the git history.</summary>
/// <remarks>The ordinary build has the same formats as the native one, and takes much less time.</remarks>
internal static class EarlierBuild
{
    /// <summary>The variable that names a directory with the earlier <c>haagent</c> and <c>haagentctl</c>.</summary>
    public const string Variable = "HAAGENT_TEST_EARLIER_BUILD";

    /// <summary>Before the first release, the test starts from the commit that has added this file.</summary>
    private const string VersionPolicy = "docs/adr/0089-version-policy.md";

    /// <summary>Returns the directory that <see cref="Variable"/> names, or else that of a cached build.</summary>
    /// <exception cref="BuildException">The git history lacks the commit, or the compilation failed.</exception>
    public static async Task<string> GetAsync(CancellationToken cancellation)
    {
        if (Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } ready)
        {
            return Path.GetFullPath(ready);
        }

        var revision = await Git.FindEarlierReleaseAsync(cancellation) is [_, ..] tag
            ? tag
            : await Git.FindAdditionAsync(VersionPolicy, cancellation);
        if (revision.Length == 0)
        {
            throw new BuildException("The upgrade test needs the git history.");
        }

        var directory = Path.Join(Paths.Artifacts, "earlier-build", revision);
        if (!Directory.Exists(directory))
        {
            Console.WriteLine($"Compiling {revision} for the upgrade test");

            // An interrupted compilation must not look like a complete one.
            var partial = directory + ".partial";
            Paths.DeleteDirectory(partial);
            await CompileAsync(revision, partial, cancellation);
            Directory.Move(partial, directory);
        }

        return directory;
    }

    private static async Task CompileAsync(string revision, string output, CancellationToken cancellation)
    {
        await using var scope = new ProcessScope();
        var archive = Path.Join(scope.Directory, "source.tar");
        await scope.RunQuietlyAsync(new Invocation("git", ["archive", "--output", archive, revision]), cancellation);
        await scope.RunQuietlyAsync(new Invocation("tar", ["-xf", archive, "-C", scope.Directory]), cancellation);

        // A newer SDK, or a vulnerability that was published later, must not prevent the compilation of old code.
        string[] options = ["--output", output, "-p:RunAnalyzers=false", "-p:WarningLevel=0", "-p:NuGetAudit=false"];
        await using var dotnet = new DotNet();
        foreach (var project in new[] { "src/HaAgent", "src/HaAgent.Ctl" })
        {
            await dotnet.CompileAsync(["build", Path.Join(scope.Directory, project), .. options], cancellation);
        }
    }
}
