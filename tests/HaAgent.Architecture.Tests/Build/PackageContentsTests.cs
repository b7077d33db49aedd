using System.Text.RegularExpressions;
using HaAgent.Architecture.Tests.Sources;
using HaAgent.Build.Compilation;
using HaAgent.Build.Packaging;

namespace HaAgent.Architecture.Tests.Build;

public sealed partial class PackageContentsTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("haagent-package").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData(nameof(PackageFormat.Deb), "usr/share")]
    [InlineData(nameof(PackageFormat.Rpm), "usr/share")]
    [InlineData(nameof(PackageFormat.Tar), "share")]
    public void ContainsEveryPageThatExamplesAlertsAndMessagesCite(string format, string share)
    {
        var documents = Path.Join(CreatePackage(Enum.Parse<PackageFormat>(format)).Root, share, "doc/haagent");
        var cited = Directory
            .GetFiles(Path.Join(documents, "packaging"), "*", SearchOption.AllDirectories)
            .Concat(Repository.Files("src", "*.cs"))
            .SelectMany(file => CitedPage().Matches(File.ReadAllText(file)))
            .Select(citation => citation.Value)
            .ToHashSet();

        Assert.NotEmpty(cited);
        Findings.AssertNone(
            cited.Where(page => !File.Exists(Path.Join(documents, page))),
            "The package lacks these pages."
        );
    }

    /// <summary>Creates the files of the main package, with empty executables and completion scripts.</summary>
    private PackageTree CreatePackage(PackageFormat format)
    {
        foreach (var program in NativePrograms.Names)
        {
            File.WriteAllText(Path.Join(_directory, program), "");
        }

        var completions = PackageContents.Shells.ToDictionary(shell => ("haagentctl", shell), _ => "");
        var release = new Release("1.0.0", "4.0.0", DateTimeOffset.UnixEpoch, completions);
        var build = new NativeBuild(TargetArchitecture.Amd64 with { Directory = _directory }, Bundled: []);
        var tree = new PackageTree(Path.Join(_directory, "package"));
        new PackageContents(release, format, tree).AddMainPackage(build);
        return tree;
    }

    [GeneratedRegex(@"(?<![\w/])docs/[\w/-]+\.md")]
    private static partial Regex CitedPage();
}
