using HaAgent.Build.Common;
using HaAgent.Build.Compilation;
using HaAgent.Build.Packaging;
using HaAgent.Build.Processes;
using HaAgent.Build.Servers;

namespace HaAgent.Build.Releases;

/// <summary>Writes the directory that docs/develop/release.md describes.</summary>
internal sealed class ReleaseBuilder(
    ReleaseOptions options,
    SigningKey key,
    ProcessScope scope,
    CancellationToken cancellation
)
{
    private const string Versions = EarlierReleases.DirectoryName;

    // The directory is moved to its destination only when it is complete.
    private readonly string _root = Path.Join(scope.Directory, "release");

    /// <exception cref="BuildException">A step has failed. There is no output then.</exception>
    public async Task BuildAsync()
    {
        // Everything that depends on an option or on a download comes before the long compilation.
        Directory.CreateDirectory(_root);
        var provenance = await Provenance.CollectAsync(options, cancellation);
        var earlier = new EarlierReleases(options.Address, _root, cancellation);
        if (!options.IsFirst)
        {
            await earlier.DownloadAsync(key);
        }

        var helm = await CondaForge.GetHelmAsync(cancellation);
        var image = new ReleaseImage(scope, cancellation);
        var baseImage = await image.PrepareBaseAsync(options.BaseImage);
        var packager = new Packager(cancellation) { Key = key };
        if (!options.NoCompile)
        {
            await packager.CompileAsync(options.Targets);
        }

        var version = (await packager.DescribeAsync(options.Targets)).Version;
        earlier.CheckNewVersion(version);

        Console.WriteLine("Building the packages, the chart and the repositories.");
        var directory = Path.Join(_root, Versions, version);
        await packager.WriteFilesAsync(options.Targets, Enum.GetValues<PackageFormat>(), directory);
        await WriteChartAsync(helm, version, directory);
        File.Copy(key.PublicFile, Path.Join(_root, SigningKey.PublicFileName));
        await WriteAptRepositoryAsync();
        await WriteDnfRepositoryAsync();

        Console.WriteLine("Building the site and the image.");
        await DocumentationSite.BuildAsync(cancellation);
        await RunAsync("cp", "--recursive", Path.Join(Paths.Artifacts, "site/."), ".");
        await image.WriteAsync(baseImage, options.Image ?? "localhost/haagent", version, directory);

        await key.SignAsync(provenance.Write(directory));
        await key.SignAsync(Checksums.Write(directory));
        await key.SignAsync(Checksums.Write(_root));
        await RunAsync("chmod", "--recursive", "a+rX", ".");
        await RunAsync("mv", "--no-target-directory", _root, options.Output);
        Console.WriteLine($"Version {version} is signed with the key {key.Fingerprint}. All signatures are valid.");
        Console.WriteLine($"To publish it, serve {options.Output} at {options.Address}.");
    }

    private async Task WriteChartAsync(string helm, string version, string directory)
    {
        const string NoImage = "  repository: \"\"\n  tag: \"\"\n";
        var chart = Path.Join(scope.Directory, "chart");
        await RunAsync("cp", "--recursive", "--dereference", Path.Join(Paths.Packaging, "helm"), chart);
        var valuesFile = Path.Join(chart, "values.yaml");
        if ((await File.ReadAllTextAsync(valuesFile, cancellation)).Split(NoImage) is not [var before, var after])
        {
            throw new BuildException($"The chart's values.yaml must have these lines exactly once:\n{NoImage}");
        }

        var values = $"{before}  repository: \"{options.Image}\"\n  tag: \"{version}\"\n{after}";
        await File.WriteAllTextAsync(valuesFile, values, cancellation);
        await RunAsync(
            helm,
            "package",
            chart,
            "--version",
            version,
            "--app-version",
            version,
            "--destination",
            directory
        );
        await RunAsync(helm, "repo", "index", Versions, "--url", $"{options.Address}/{Versions}");
        File.Move(Path.Join(_root, Versions, "index.yaml"), Path.Join(_root, "index.yaml"));
    }

    /// <summary>Writes a flat repository, because the same packages serve all distributions.</summary>
    private async Task WriteAptRepositoryAsync()
    {
        var release = Path.Join(scope.Directory, "Release");
        var script = $"""
            apt-ftparchive packages {Versions} >Packages
            apt-ftparchive -o APT::FTPArchive::Release::Origin=HaAgent release . >{release}
            """;
        await RunAsync("sh", "-ec", script);
        await key.SignInlineAsync(release, Path.Join(_root, "InRelease"));
        var sources = $"""
            Types: deb
            URIs: {options.Address}
            Suites: /
            Signed-By: /usr/share/keyrings/{SigningKey.PublicFileName}

            """;
        await File.WriteAllTextAsync(Path.Join(_root, "haagent.sources"), sources, cancellation);
    }

    private async Task WriteDnfRepositoryAsync()
    {
        await RunAsync("createrepo_c", "--no-database", "--general-compress-type=gz", ".");
        await key.SignAsync(Path.Join(_root, "repodata/repomd.xml"));
        var repository = $"""
            [haagent]
            name=HaAgent
            baseurl={options.Address}
            gpgcheck=1
            repo_gpgcheck=1
            gpgkey={options.Address}/{SigningKey.PublicFileName}

            """;
        await File.WriteAllTextAsync(Path.Join(_root, "haagent.repo"), repository, cancellation);
    }

    private Task<string> RunAsync(string program, params string[] arguments) =>
        scope.RunQuietlyAsync(new Invocation(program, arguments) { WorkingDirectory = _root }, cancellation);
}
