using HaAgent.Build.Common;
using HaAgent.Build.Compilation;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Servers;

/// <summary>Compiles the version of HaAgent from which the upgrade test starts, from the git history.</summary>
/// <remarks>
/// That is the previous release tag, or <see cref="ReleasedCommit"/> while there is none. The ordinary build has the
/// same formats as the native one, and takes much less time.
/// </remarks>
internal static class EarlierBuild
{
    /// <summary>The variable that names a directory with the earlier <c>haagent</c> and <c>haagentctl</c>.</summary>
    public const string Variable = "HAAGENT_TEST_EARLIER_BUILD";

    /// <summary>The first released commit, which has no tag.</summary>
    /// <remarks>
    /// Its source archive has the version 1.0.0-rc, which sorts before the 1.0.0-rc.0.N of every later commit.
    /// </remarks>
    private const string ReleasedCommit = "f94fd848a162cd93fb4d20311d1ed44320c11be7";

    /// <summary>Returns the directory that <see cref="Variable"/> names, or else that of a cached build.</summary>
    /// <exception cref="BuildException">The git history lacks the commit, or the compilation failed.</exception>
    public static async Task<string> GetAsync(CancellationToken cancellation)
    {
        if (Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } ready)
        {
            return Path.GetFullPath(ready);
        }

        var release = await Git.FindEarlierReleaseAsync(cancellation);
        var revision = release.Length > 0 ? release : ReleasedCommit;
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
        if (revision == ReleasedCommit)
        {
            RetargetToDotNet11(scope.Directory);
        }

        // A newer SDK, or a vulnerability that was published later, must not prevent the compilation of old code.
        string[] options = ["--output", output, "-p:RunAnalyzers=false", "-p:WarningLevel=0", "-p:NuGetAudit=false"];
        await using var dotnet = new DotNet();
        foreach (var project in new[] { "src/HaAgent", "src/HaAgent.Ctl" })
        {
            await dotnet.CompileAsync(["build", Path.Join(scope.Directory, project), .. options], cancellation);
        }
    }

    /// <summary>Makes the changes without which the .NET 11 SDK cannot compile <see cref="ReleasedCommit"/>.</summary>
    /// <remarks>The code and all other libraries stay as they were released.</remarks>
    private static void RetargetToDotNet11(string source)
    {
        Replace("global.json", "10.0.100", "11.0.100");
        Replace("Directory.Build.props", "net10.0", "net11.0");
        foreach (var package in new[] { "Microsoft.AspNetCore.OpenApi", "Microsoft.Extensions.Hosting.Systemd" })
        {
            Replace("Directory.Packages.props", $"{package}\" Version=\"10.0.15", $"{package}\" Version=\"11.0.0");
        }

        // The framework now contains this package, so a reference to it is an error (NU1510).
        const string Reference = """<PackageReference Include="Microsoft.Extensions.Logging.Abstractions" />""";
        foreach (var project in new[] { "HaAgent.Diagnostics", "HaAgent.Model", "HaAgent.Runtime" })
        {
            Replace($"src/{project}/{project}.csproj", Reference, "");
        }

        void Replace(string file, string oldText, string newText)
        {
            var path = Path.Join(source, file);
            File.WriteAllText(path, File.ReadAllText(path).Replace(oldText, newText));
        }
    }
}
