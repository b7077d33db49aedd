using HaAgent.Build.Common;
using HaAgent.Build.Compilation;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Servers;

/// <summary>Compiles the version of HaAgent from which the upgrade test starts, from the git history.</summary>
/// <remarks>
/// That is the previous release or, before the first release, the current commit, whose source archive has another
/// version number. The ordinary build has the same formats as the native one, and takes much less time.
/// </remarks>
internal static class EarlierBuild
{
    /// <summary>The variable that names a directory with the earlier <c>haagent</c> and <c>haagentctl</c>.</summary>
    public const string Variable = "HAAGENT_TEST_EARLIER_BUILD";

    /// <summary>Returns the directory that <see cref="Variable"/> names, or else that of a cached build.</summary>
    /// <exception cref="BuildException">The git history lacks the commit, or the compilation failed.</exception>
    public static async Task<string> GetAsync(CancellationToken cancellation)
    {
        if (Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } ready)
        {
            return Path.GetFullPath(ready);
        }

        var release = await Git.FindEarlierReleaseAsync(cancellation);
        var revision = release.Length > 0 ? release : await Git.FindHeadAsync(cancellation);
        if (revision.Length == 0)
        {
            throw new BuildException("The upgrade test needs the git history.");
        }

        var cache = Path.Join(Paths.Artifacts, "earlier-build");
        var directory = Path.Join(cache, revision);
        if (!Directory.Exists(directory))
        {
            Console.WriteLine($"Compiling {revision} for the upgrade test");
            Paths.DeleteDirectory(cache);

            // An interrupted compilation must not look like a complete one.
            var partial = directory + ".partial";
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
