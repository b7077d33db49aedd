using HaAgent.Build.Common;
using HaAgent.Build.Compilation;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Servers;

/// <summary>Compiles the version of HaAgent from which the upgrade tests start, from the git history.</summary>
/// <remarks>That is the previous release tag, or <see cref="ReleasedCommit"/> while there is none.</remarks>
internal static class EarlierBuild
{
    /// <summary>The variable that names a directory with the earlier <c>haagent</c> and <c>haagentctl</c>.</summary>
    public const string Variable = "HAAGENT_TEST_EARLIER_BUILD";

    /// <summary>The variable that gives the tests the directory of <see cref="GetReleaseAsync"/>.</summary>
    public const string ReleaseVariable = "HAAGENT_TEST_EARLIER_RELEASE";

    /// <summary>The first released commit, which has no tag.</summary>
    /// <remarks>
    /// Its source archive has the version 1.0.0-rc, which sorts before the 1.0.0-rc.0.N of every later commit.
    /// </remarks>
    private const string ReleasedCommit = "f94fd848a162cd93fb4d20311d1ed44320c11be7";

    /// <summary>Returns the directory that <see cref="Variable"/> names, or else that of a cached build.</summary>
    /// <remarks>The ordinary build has the same formats as the native one, and takes much less time.</remarks>
    /// <exception cref="BuildException">The git history lacks the commit, or the compilation failed.</exception>
    public static async Task<string> GetAsync(CancellationToken cancellation) =>
        Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } ready
            ? Path.GetFullPath(ready)
            : await GetCachedAsync("earlier-build", CompileAsync, cancellation);

    /// <summary>
    /// Returns a cached directory with the layout of a checkout after <c>./build.sh package</c>. It has
    /// <c>packaging</c>, and the amd64 files in <c>artifacts/publish</c> and <c>artifacts/packages</c>.
    /// </summary>
    /// <exception cref="BuildException">The git history lacks the commit, or its build failed.</exception>
    public static Task<string> GetReleaseAsync(CancellationToken cancellation) =>
        GetCachedAsync("earlier-release", PackageAsync, cancellation);

    /// <param name="build">Creates the output directory from the sources in the scope's directory.</param>
    private static async Task<string> GetCachedAsync(
        string cacheName,
        Func<ProcessScope, string, CancellationToken, Task> build,
        CancellationToken cancellation
    )
    {
        var release = await Git.FindEarlierReleaseAsync(cancellation);
        var revision = release.Length > 0 ? release : ReleasedCommit;
        var cache = Path.Join(Paths.Artifacts, cacheName);
        var directory = Path.Join(cache, revision);
        if (!Directory.Exists(directory))
        {
            Console.WriteLine($"Compiling {revision} for the upgrade test");
            Paths.DeleteDirectory(cache);
            await using var scope = new ProcessScope();
            await ExtractAsync(revision, scope, cancellation);

            // An interrupted compilation must not look like a complete one.
            var partial = directory + ".partial";
            await build(scope, partial, cancellation);
            Directory.Move(partial, directory);
        }

        return directory;
    }

    private static async Task ExtractAsync(string revision, ProcessScope scope, CancellationToken cancellation)
    {
        var archive = Path.Join(scope.Directory, "source.tar");
        await scope.RunQuietlyAsync(new Invocation("git", ["archive", "--output", archive, revision]), cancellation);
        await scope.RunQuietlyAsync(new Invocation("tar", ["-xf", archive, "-C", scope.Directory]), cancellation);
        if (revision == ReleasedCommit)
        {
            RetargetToDotNet11(scope.Directory);
        }
    }

    private static async Task CompileAsync(ProcessScope scope, string output, CancellationToken cancellation)
    {
        // A newer SDK, or a vulnerability that was published later, must not prevent the compilation of old code.
        string[] options = ["--output", output, "-p:RunAnalyzers=false", "-p:WarningLevel=0", "-p:NuGetAudit=false"];
        await using var dotnet = new DotNet();
        foreach (var project in new[] { "src/HaAgent", "src/HaAgent.Ctl" })
        {
            await dotnet.CompileAsync(["build", Path.Join(scope.Directory, project), .. options], cancellation);
        }
    }

    private static async Task PackageAsync(ProcessScope scope, string output, CancellationToken cancellation)
    {
        // The release's own build program knows what its packages contain. It may start the shared compiler server.
        var script = Path.Join(scope.Directory, "build.sh");
        var package = new Invocation(script, ["package", "--arch", "amd64", "--format", "ansible"]);
        await scope.RunQuietlyAsync(package with { MayStartDaemon = true }, cancellation);

        Directory.CreateDirectory(output);
        string[] kept = [".dockerignore", "packaging", "artifacts/publish", "artifacts/packages"];
        var copy = new Invocation("cp", ["--recursive", "--parents", .. kept, output]);
        await scope.RunQuietlyAsync(copy with { WorkingDirectory = scope.Directory }, cancellation);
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
