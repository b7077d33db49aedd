using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using HaAgent.Build.Common;

namespace HaAgent.Build.Compilation;

/// <summary>The native executables in <c>artifacts/publish</c>.</summary>
internal static class NativePrograms
{
    private static readonly string[] Projects = ["src/HaAgent", "src/HaAgent.GuardProgram", "src/HaAgent.Ctl"];
    private static readonly string[] Names = ["haagent", "haagent-guard", "haagentctl"];
    private static readonly string HashFile = Path.Join(Paths.Artifacts, "publish.sha256");

    /// <summary>The variables that make the tests, the demo and the benchmark use these executables.</summary>
    public static ImmutableDictionary<string, string> Environment { get; } =
    [
        new("HAAGENT_BIN", Path.Join(Paths.Published, "haagent")),
        new("HAAGENTCTL_BIN", Path.Join(Paths.Published, "haagentctl")),
    ];

    /// <summary>
    /// Compiles the executables unless they were built from the current sources. A new commit alone does not cause a
    /// compilation, although it changes the version number.
    /// </summary>
    public static async Task EnsureCurrentAsync(bool idlePriority, CancellationToken cancellation)
    {
        var exist = Names.Select(name => Path.Join(Paths.Published, name)).Append(HashFile).All(File.Exists);
        if (!exist || await File.ReadAllTextAsync(HashFile, cancellation) != HashSources())
        {
            await PublishAsync(idlePriority, cancellation);
        }
    }

    public static async Task PublishAsync(bool idlePriority, CancellationToken cancellation)
    {
        Console.WriteLine("Compiling haagent, haagent-guard and haagentctl to native code. This takes a few minutes.");
        var hash = HashSources();

        // Compile into another directory first, so that a failure leaves no incomplete set of executables.
        var staging = Paths.Published + ".new";
        Paths.DeleteDirectory(staging);
        Paths.DeleteDirectory(Paths.Published);
        await using var dotnet = new DotNet(idlePriority);
        foreach (var project in Projects)
        {
            await dotnet.PublishNativeAsync(project, staging, cancellation);
        }

        await File.WriteAllTextAsync(HashFile, hash, cancellation);
        Directory.Move(staging, Paths.Published);
        Console.WriteLine($"The native programs are in {Paths.ToRelative(Paths.Published)}.");
    }

    private static string HashSources()
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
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
