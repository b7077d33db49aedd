using System.Xml.Linq;
using HaAgent.Build.Common;
using HaAgent.Build.Compilation;

namespace HaAgent.Build.Packaging;

/// <summary>A NuGet package whose code is compiled into the programs. The .NET runtime is such a package too.</summary>
/// <param name="License">An SPDX license expression.</param>
/// <param name="Directory">The directory of the package in NuGet's cache.</param>
internal sealed record BundledPackage(string Id, string Version, string License, string Copyright, string Directory)
{
    public bool IsRuntime => Id.Contains(".App.Runtime.", StringComparison.Ordinal);

    public string Url => $"pkg:nuget/{Id}@{Version}";

    /// <summary>The SHA-512 hash of the <c>.nupkg</c> file, in hexadecimal.</summary>
    public string Hash =>
        Convert.ToHexStringLower(
            Convert.FromBase64String(File.ReadAllText(System.IO.Directory.GetFiles(Directory, "*.nupkg.sha512")[0]))
        );

    /// <summary>
    /// Returns the packages from which the native compiler has read an assembly. In contrast to the lock files, that
    /// input includes the runtime and excludes the build tools.
    /// </summary>
    /// <exception cref="BuildException">A package does not declare its license.</exception>
    public static IReadOnlyList<BundledPackage> FindAll(TargetArchitecture target) =>
        [
            .. NativePrograms
                .GetCompiledAssemblies(target)
                .Select(Path.GetDirectoryName)
                .Distinct()
                .Select(FindManifest)
                .OfType<string>()
                .Distinct()
                .Select(Read)
                .OrderBy(package => package.Url, StringComparer.OrdinalIgnoreCase),
        ];

    /// <summary>Returns the manifest of the package that contains a directory, or null if there is none.</summary>
    private static string? FindManifest(string? directory)
    {
        while (directory is not null && !File.Exists(Path.Join(directory, ".nupkg.metadata")))
        {
            directory = Path.GetDirectoryName(directory);
        }

        return directory is null ? null : System.IO.Directory.GetFiles(directory, "*.nuspec").Single();
    }

    private static BundledPackage Read(string manifest)
    {
        var metadata = XDocument.Load(manifest).Root!.Elements().First();
        var license =
            Find("license") is { } element && (string?)element.Attribute("type") == "expression"
                ? element.Value
                : throw new BuildException($"{manifest} has no license expression, which the SBOM needs.");
        var copyright = Find("copyright")?.Value ?? $"Copyright {Find("authors")!.Value}";
        return new(Find("id")!.Value, Find("version")!.Value, license, copyright, Path.GetDirectoryName(manifest)!);

        XElement? Find(string name) => metadata.Element(metadata.Name.Namespace + name);
    }
}
