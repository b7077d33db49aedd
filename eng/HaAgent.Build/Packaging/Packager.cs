using HaAgent.Build.Common;
using HaAgent.Build.Compilation;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Packaging;

/// <summary>Writes the packages and the SBOMs.</summary>
internal sealed class Packager(CancellationToken cancellation)
{
    /// <summary>The key that signs the packages and names their maintainer; null for a local build.</summary>
    public SigningKey? Key { get; init; }

    /// <summary>Compiles the programs that are outdated.</summary>
    /// <remarks>The amd64 programs must exist too, because they print the version and the completion scripts.</remarks>
    public async Task CompileAsync(IReadOnlyList<TargetArchitecture> targets)
    {
        foreach (var target in targets.Union([TargetArchitecture.Amd64]))
        {
            await NativePrograms.EnsureCurrentVersionAsync(target, cancellation);
        }
    }

    /// <summary>Replaces <c>artifacts/packages</c> with new packages and their checksums.</summary>
    public async Task WriteAsync(IReadOnlyList<TargetArchitecture> targets, IReadOnlyList<PackageFormat> formats)
    {
        await WriteFilesAsync(targets, formats, Paths.Packages);
        Checksums.Write(Paths.Packages);
        foreach (var file in Directory.GetFiles(Paths.Packages).Order(StringComparer.Ordinal))
        {
            Console.WriteLine($"{new FileInfo(file).Length / 1000, 8:N0} kB  {Paths.ToRelative(file)}");
        }
    }

    /// <summary>Replaces a directory with packages of the programs of the last compilation.</summary>
    /// <exception cref="BuildException">The programs are missing, or a packaging tool has failed.</exception>
    public async Task WriteFilesAsync(
        IReadOnlyList<TargetArchitecture> targets,
        IReadOnlyList<PackageFormat> formats,
        string directory
    )
    {
        var release = await DescribeAsync(targets);
        Paths.DeleteDirectory(directory);
        Directory.CreateDirectory(directory);
        await using var scope = new ProcessScope();
        var writer = new PackageWriter(release, directory, scope, cancellation);
        var native = formats.Except([PackageFormat.Ansible]).ToList();
        foreach (var target in targets)
        {
            var build = new NativeBuild(target, BundledPackage.FindAll(target));
            var sbom = Path.Join(directory, $"haagent-{release.Version}-linux-{target.Name}.cdx.json");
            await File.WriteAllTextAsync(sbom, Sbom.Render(release, build), cancellation);
            await Task.WhenAll(native.Select(format => writer.WriteMainPackageAsync(format, build)));
        }

        if (formats.Contains(PackageFormat.Ansible))
        {
            await writer.WriteCollectionAsync();
        }

        await Task.WhenAll(native.Except([PackageFormat.Tar]).Select(writer.WriteCompatibilityPackageAsync));
    }

    /// <summary>Asks the compiled programs for their version and their completion scripts.</summary>
    /// <exception cref="BuildException">The programs are missing.</exception>
    public async Task<Release> DescribeAsync(IReadOnlyList<TargetArchitecture> targets)
    {
        if (targets.Append(TargetArchitecture.Amd64).FirstOrDefault(IsMissing) is { } missing)
        {
            throw new BuildException($"The {missing.Name} programs have not been compiled. Omit --no-compile.");
        }

        await using var scope = new ProcessScope();

        // The programs adapt their output to the name under which they are invoked.
        foreach (var (name, program) in new[] { ("patroni", "haagent"), ("patronictl", "haagentctl") })
        {
            File.CreateSymbolicLink(Path.Join(scope.Directory, name), Path.Join(Paths.Published, program));
            File.CreateSymbolicLink(Path.Join(scope.Directory, program), Path.Join(Paths.Published, program));
        }

        var completions = new Dictionary<(string, string), string>();
        foreach (var client in (string[])["haagentctl", "patronictl"])
        {
            foreach (var shell in PackageContents.Shells)
            {
                completions[(client, shell)] = await RunAsync(client, "completion", shell);
            }
        }

        var time = await Git.GetCommitTimeAsync(cancellation);
        return new Release(await GetVersionAsync("haagent"), await GetVersionAsync("patroni"), time, completions)
        {
            Key = Key,
        };

        async Task<string> GetVersionAsync(string name) => (await RunAsync(name, "--version")).Split(' ')[1].Trim();

        Task<string> RunAsync(string name, params string[] arguments) =>
            scope.RunQuietlyAsync(new Invocation(Path.Join(scope.Directory, name), arguments), cancellation);
    }

    private static bool IsMissing(TargetArchitecture target) => !Directory.Exists(target.Directory);
}
