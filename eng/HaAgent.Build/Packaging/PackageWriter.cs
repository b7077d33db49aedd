using System.Security.Cryptography;
using HaAgent.Build.Common;
using HaAgent.Build.Compilation;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Packaging;

/// <summary>Creates the package files in a directory, each with the tool of its format.</summary>
/// <remarks>The file names have the semantic version, because GitHub renames a release file with a tilde.</remarks>
internal sealed class PackageWriter(
    Release release,
    string directory,
    ProcessScope scope,
    CancellationToken cancellation
)
{
    public Task WriteMainPackageAsync(PackageFormat format, NativeBuild build)
    {
        var tree = CreateTree();
        new PackageContents(release, format, tree).AddMainPackage(build);
        return format switch
        {
            PackageFormat.Deb => WriteDebAsync(PackageContents.MainPackage, tree, build),
            PackageFormat.Rpm => WriteRpmAsync(PackageContents.MainPackage, tree, build),
            _ => WriteArchiveAsync(tree, build),
        };
    }

    /// <param name="format">The deb or the RPM format.</param>
    public Task WriteCompatibilityPackageAsync(PackageFormat format)
    {
        var tree = CreateTree();
        new PackageContents(release, format, tree).AddCompatibilityPackage();
        return format == PackageFormat.Deb
            ? WriteDebAsync(PackageContents.CompatibilityPackage, tree, build: null)
            : WriteRpmAsync(PackageContents.CompatibilityPackage, tree, build: null);
    }

    /// <summary>Writes the Ansible collection, with the deb and RPM packages that have been written so far.</summary>
    public async Task WriteCollectionAsync()
    {
        var tree = CreateTree();
        foreach (var file in Paths.GetSourceFiles("packaging/ansible"))
        {
            tree.AddFile(Path.GetRelativePath(Path.Join(Paths.Packaging, "ansible"), file), file);
        }

        foreach (var file in Directory.GetFiles(directory).Where(file => Path.GetExtension(file) is ".deb" or ".rpm"))
        {
            tree.AddFile($"roles/haagent/files/{Path.GetFileName(file)}", file);
        }

        if (release.Key is { } key)
        {
            tree.AddFile($"roles/haagent/files/{SigningKey.PublicFileName}", key.PublicFile);
            await key.SignAsync(Checksums.Write(Path.Join(tree.Root, "roles/haagent/files")));
        }

        tree.AddFile("CHANGELOG.md", Path.Join(Paths.Root, "CHANGELOG.md"));
        tree.AddFile("LICENSE", Path.Join(Paths.Root, "LICENSE"));
        var manifest = release.ReadTemplate("ansible/galaxy.yml");
        tree.AddText("galaxy.yml", manifest.Replace("version: 1.0.0-rc", $"version: {release.Version}"));

        // Ansible refuses to run in a locale with another encoding.
        string[] build = ["ansible-galaxy", "collection", "build", tree.Root, "--output-path", directory];
        await RunAsync("env", ["LC_ALL=C.UTF-8", .. build]);
    }

    private PackageTree CreateTree() => new(Path.Join(scope.Directory, Path.GetRandomFileName()));

    /// <param name="build">Null for a package without programs.</param>
    private Task WriteDebAsync(string package, PackageTree tree, NativeBuild? build)
    {
        var architecture = build?.Target.Name ?? "all";
        var files = tree.Files.ToList();
        var control = release
            .ReadTemplate($"deb/{package}/control")
            .Replace("@ARCHITECTURE@", architecture)
            .Replace("@GLIBC@", Sysroot.GlibcVersion)
            .Replace("@INSTALLED_SIZE@", $"{files.Sum(file => (file.Length + 1023) / 1024)}");
        tree.AddText("DEBIAN/control", control);
        tree.AddText("DEBIAN/conffiles", release.ReadTemplate($"deb/{package}/conffiles"));
        tree.AddText("DEBIAN/md5sums", ListMd5Sums(tree, files));
        foreach (var script in Directory.GetFiles(Path.Join(Paths.Packaging, "deb", package), "p*"))
        {
            tree.AddExecutable($"DEBIAN/{Path.GetFileName(script)}", script);
        }

        var output = Path.Join(directory, $"{package}_{release.Version}_{architecture}.deb");
        return RunAsync("dpkg-deb", "--root-owner-group", "-Zxz", "--build", tree.Root, output);
    }

#pragma warning disable CA5351 // "dpkg --verify" supports only MD5, and detects accidental changes with it.
    private static string ListMd5Sums(PackageTree tree, IEnumerable<FileInfo> files) =>
        string.Concat(
            from file in files
            let path = Path.GetRelativePath(tree.Root, file.FullName)
            where !path.StartsWith("etc/", StringComparison.Ordinal)
            select $"{Convert.ToHexStringLower(MD5.HashData(File.ReadAllBytes(file.FullName)))}  {path}\n"
        );
#pragma warning restore CA5351

    /// <param name="build">Null for a package without programs.</param>
    private async Task WriteRpmAsync(string package, PackageTree tree, NativeBuild? build)
    {
        var architecture = build?.Target.GnuName ?? "noarch";
        var licenses = (build?.Bundled ?? []).Select(bundled => bundled.License).Prepend("MIT").Distinct();
        var spec = release
            .ReadTemplate($"rpm/{package}.spec")
            .Replace("@ROOT@", tree.Root)
            .Replace("@PREINST@", release.ReadTemplate("deb/haagent/preinst").TrimEnd())
            .Replace("@GLIBC@", Sysroot.GlibcVersion)
            .Replace("@LICENSES@", string.Join(" AND ", licenses));
        var specFile = tree.Root + ".spec";
        await File.WriteAllTextAsync(specFile, spec, cancellation);
        var fileName = $"{package}-{release.Version}-1.{architecture}.rpm";
        string[] macros =
        [
            $"_topdir {tree.Root}.build",
            $"_rpmdir {directory}",
            $"_rpmfilename {fileName}",
            "_binary_payload w6.xzdio",
            "_buildhost localhost",
            "_build_id_links none",
            "use_source_date_epoch_as_buildtime 1",
            "clamp_mtime_to_source_date_epoch 1",
            // The files are final. The default scripts would strip them, which fails for another architecture.
            "__os_install_post %{nil}",
            "debug_package %{nil}",
        ];
        var defines = macros.SelectMany(macro => new[] { "--define", macro });
        await RunAsync("rpmbuild", ["-bb", "--target", $"{architecture}-linux", .. defines, specFile]);
        if (release.Key is { } key)
        {
            await key.SignRpmAsync(Path.Join(directory, fileName));
        }
    }

    private Task WriteArchiveAsync(PackageTree tree, NativeBuild build)
    {
        var name = $"haagent-{release.Version}-linux-{build.Target.Name}";
        Directory.Move(tree.Root, Path.Join(scope.Directory, name));
        return RunAsync(
            "tar",
            ["--create", "--gzip", "--file", Path.Join(directory, $"{name}.tar.gz"), .. ReproducibleTarOptions, name]
        );
    }

    private string[] ReproducibleTarOptions =>
        ["--sort=name", "--owner=root:0", "--group=root:0", $"--mtime=@{release.Time.ToUnixTimeSeconds()}"];

    private Task<string> RunAsync(string program, params string[] arguments)
    {
        var invocation = new Invocation(program, arguments)
        {
            WorkingDirectory = scope.Directory,
            Environment = [new("SOURCE_DATE_EPOCH", $"{release.Time.ToUnixTimeSeconds()}")],
        };
        return scope.RunQuietlyAsync(invocation, cancellation);
    }
}
