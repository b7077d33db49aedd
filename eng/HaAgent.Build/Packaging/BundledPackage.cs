using System.Text.RegularExpressions;
using System.Xml.Linq;
using HaAgent.Build.Common;
using HaAgent.Build.Compilation;

namespace HaAgent.Build.Packaging;

/// <summary>A package whose code is part of the programs. The .NET runtime is such a package too.</summary>
/// <param name="License">An SPDX license expression.</param>
/// <param name="Directory">The directory of the package in NuGet's cache, or of its copy in the repository.</param>
internal sealed partial record BundledPackage(
    string Id,
    string Version,
    string License,
    string Copyright,
    string Directory
)
{
    public bool IsRuntime => Id.Contains(".App.Runtime.", StringComparison.Ordinal);

    public string Url => $"pkg:{(IsNpm ? "npm" : "nuget")}/{Id}@{Version}";

    /// <summary>The SHA-512 hash of the <c>.nupkg</c> file, in hexadecimal; null for an npm package.</summary>
    public string? Hash => IsNpm ? null : Convert.ToHexStringLower(Convert.FromBase64String(ReadNuGetHash()));

    private bool IsNpm { get; init; }

    /// <summary>
    /// Returns the library of the web page, and the packages from which the native compiler has read an assembly. In
    /// contrast to the lock files, that input includes the runtime and excludes the build tools.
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
                .Append(ReadLitHtml())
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

    /// <summary>Reads the description from the embedded file itself, so that it follows an upgrade.</summary>
    private static BundledPackage ReadLitHtml()
    {
        var directory = Path.Join(Paths.Root, "src/HaAgent.Features/Web/Assets/vendor");
        var match = LitHtmlMetadata().Match(File.ReadAllText(Path.Join(directory, "lit-html.js")));
        if (!match.Success)
        {
            throw new BuildException("lit-html.js does not state its license and its version, which the SBOM needs.");
        }

        var fields = match.Groups;
        return new("lit-html", fields["version"].Value, fields["license"].Value, fields["copyright"].Value, directory)
        {
            IsNpm = true,
        };
    }

    private string ReadNuGetHash() => File.ReadAllText(System.IO.Directory.GetFiles(Directory, "*.nupkg.sha512")[0]);

    [GeneratedRegex(
        @"(?<copyright>Copyright .+)\n.*SPDX-License-Identifier: (?<license>.+)(?s:.*)litHtmlVersions[^""]+""(?<version>[^""]+)"
    )]
    private static partial Regex LitHtmlMetadata();
}
