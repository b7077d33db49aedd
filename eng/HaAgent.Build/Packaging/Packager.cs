using System.Security.Cryptography;
using HaAgent.Build.Common;
using HaAgent.Build.Compilation;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Packaging;

/// <summary>Fills <c>artifacts/packages</c> with the packages, the SBOMs and the checksums.</summary>
internal sealed class Packager(CancellationToken cancellation)
{
    /// <summary>Packages the programs of the last compilation.</summary>
    /// <remarks>The amd64 programs must exist too, because they print the version and the completion scripts.</remarks>
    /// <exception cref="BuildException">The programs are missing, or a packaging tool has failed.</exception>
    public async Task WriteAsync(IReadOnlyList<TargetArchitecture> targets, IReadOnlyList<PackageFormat> formats)
    {
        if (targets.Append(TargetArchitecture.Amd64).FirstOrDefault(IsMissing) is { } missing)
        {
            throw new BuildException($"The {missing.Name} programs have not been compiled. Omit --no-compile.");
        }

        Paths.DeleteDirectory(Paths.Packages);
        Directory.CreateDirectory(Paths.Packages);
        await using var scope = new ProcessScope();
        var release = await DescribeReleaseAsync(scope);
        var writer = new PackageWriter(release, scope, cancellation);
        var native = formats.Except([PackageFormat.Ansible]).ToList();
        foreach (var target in targets)
        {
            var build = new NativeBuild(target, BundledPackage.FindAll(target));
            var sbom = Path.Join(Paths.Packages, $"haagent-{release.Version}-linux-{target.Name}.cdx.json");
            await File.WriteAllTextAsync(sbom, Sbom.Render(release, build), cancellation);
            await Task.WhenAll(native.Select(format => writer.WriteMainPackageAsync(format, build)));
        }

        if (formats.Contains(PackageFormat.Ansible))
        {
            await writer.WriteCollectionAsync();
        }

        await Task.WhenAll(native.Except([PackageFormat.Tar]).Select(writer.WriteCompatibilityPackageAsync));
        WriteChecksums();
    }

    private static bool IsMissing(TargetArchitecture target) => !Directory.Exists(target.Directory);

    private async Task<Release> DescribeReleaseAsync(ProcessScope scope)
    {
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
        return new Release(await GetVersionAsync("haagent"), await GetVersionAsync("patroni"), time, completions);

        async Task<string> GetVersionAsync(string name) => (await RunAsync(name, "--version")).Split(' ')[1].Trim();

        Task<string> RunAsync(string name, params string[] arguments) =>
            scope.RunQuietlyAsync(new Invocation(Path.Join(scope.Directory, name), arguments), cancellation);
    }

    private static void WriteChecksums()
    {
        var lines = new List<string>();
        foreach (var file in Directory.GetFiles(Paths.Packages).Order(StringComparer.Ordinal))
        {
            var content = File.ReadAllBytes(file);
            lines.Add($"{Convert.ToHexStringLower(SHA256.HashData(content))}  {Path.GetFileName(file)}");
            Console.WriteLine($"{content.Length / 1000, 8:N0} kB  {Paths.ToRelative(file)}");
        }

        File.WriteAllLines(Path.Join(Paths.Packages, "SHA256SUMS"), lines);
    }
}
