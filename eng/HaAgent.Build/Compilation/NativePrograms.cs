using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using HaAgent.Build.Common;

namespace HaAgent.Build.Compilation;

/// <summary>The native executables in <c>artifacts/publish</c> and <c>artifacts/publish-arm64</c>.</summary>
internal static class NativePrograms
{
    private const string ReferenceOption = "-r:";

    private static readonly (string Project, string Name)[] Programs =
    [
        ("HaAgent", "haagent"),
        ("HaAgent.GuardProgram", "haagent-guard"),
        ("HaAgent.Ctl", "haagentctl"),
    ];

    public static IEnumerable<string> Names => Programs.Select(program => program.Name);

    /// <summary>The variables that make the tests, the demo and the benchmark use these executables.</summary>
    public static ImmutableDictionary<string, string> Environment { get; } =
    [
        new("HAAGENT_BIN", Path.Join(Paths.Published, "haagent")),
        new("HAAGENTCTL_BIN", Path.Join(Paths.Published, "haagentctl")),
    ];

    /// <summary>
    /// Compiles the amd64 executables unless they were built from the current sources. A new commit alone does not
    /// cause a compilation, although it changes the version number.
    /// </summary>
    public static async Task EnsureCurrentAsync(bool idlePriority, CancellationToken cancellation)
    {
        if (ReadStamp(TargetArchitecture.Amd64)?.SourceHash != HashSources())
        {
            await PublishAsync(TargetArchitecture.Amd64, idlePriority, cancellation);
        }
    }

    /// <summary>Compiles the executables unless they have the current sources and the current version number.</summary>
    public static async Task EnsureCurrentVersionAsync(TargetArchitecture target, CancellationToken cancellation)
    {
        if (ReadStamp(target) != (HashSources(), await Git.DescribeHeadAsync(cancellation)))
        {
            await PublishAsync(target, idlePriority: false, cancellation);
        }
    }

    public static async Task PublishAsync(TargetArchitecture target, bool idlePriority, CancellationToken cancellation)
    {
        Console.WriteLine($"Compiling the programs to native code for {target.Name}. This takes a few minutes.");
        string[] stamp = [HashSources(), await Git.DescribeHeadAsync(cancellation)];

        // Compile into another directory first, so that a failure leaves no incomplete set of executables.
        var staging = target.Directory + ".new";
        Paths.DeleteDirectory(staging);
        Paths.DeleteDirectory(target.Directory);
        await using var dotnet = new DotNet(idlePriority);
        foreach (var (project, _) in Programs)
        {
            await dotnet.PublishNativeAsync($"src/{project}", target, staging, cancellation);
        }

        await File.WriteAllLinesAsync(GetStampFile(target), stamp, cancellation);
        Directory.Move(staging, target.Directory);
        Console.WriteLine($"The native programs are in {Paths.ToRelative(target.Directory)}.");
    }

    /// <summary>Returns the paths of all assemblies that the native compiler has read for the executables.</summary>
    public static IEnumerable<string> GetCompiledAssemblies(TargetArchitecture target) =>
        from program in Programs
        let directory = Path.Join(Paths.NativeBuild, "obj", program.Project, $"release_{target.Runtime}", "native")
        from line in File.ReadLines(Path.Join(directory, $"{program.Name}.ilc.rsp"))
        where line.StartsWith(ReferenceOption, StringComparison.Ordinal)
        select line[ReferenceOption.Length..];

    private static string GetStampFile(TargetArchitecture target) => target.Directory + ".stamp";

    /// <summary>Returns what the executables were compiled from, or null if any of them is missing.</summary>
    private static (string SourceHash, string Commit)? ReadStamp(TargetArchitecture target)
    {
        var exist = Names
            .Select(name => Path.Join(target.Directory, name))
            .Append(GetStampFile(target))
            .All(File.Exists);
        return exist && File.ReadAllLines(GetStampFile(target)) is [var hash, var commit] ? (hash, commit) : null;
    }

    private static string HashSources()
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);

        // The executables contain the .NET runtime, so a fix of .NET must cause a compilation.
        hash.AppendData(Encoding.UTF8.GetBytes(System.Environment.Version.ToString()));
        var inputs = Paths
            .GetSourceFiles("src", "eng/HaAgent.Build/Compilation")
            .Concat(Paths.BuildSettings)
            .Append(Path.Join(Paths.Root, "eng/Version.props"));
        foreach (var file in inputs)
        {
            hash.AppendData(Encoding.UTF8.GetBytes(Paths.ToRelative(file)));
            hash.AppendData(File.ReadAllBytes(file));
        }

        return Convert.ToHexStringLower(hash.GetHashAndReset());
    }
}
