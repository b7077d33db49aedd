using HaAgent.Build.Common;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Servers;

/// <summary>Provides the supported major versions of PostgreSQL, and newer versions of its tools.</summary>
internal static class PostgresVersions
{
    /// <summary>Newer versions are not on conda-forge yet, and come from Debian unstable or experimental.</summary>
    private const int NewestOnCondaForge = 18;

    /// <summary>
    /// The download directory. It is outside the repository, because the postgres user must be able to read it.
    /// </summary>
    public static readonly string Downloads = $"/var/tmp/haagent-postgresql-{Environment.UserName}";

    public static IReadOnlyList<int> Supported { get; } = [13, 14, 15, 16, 17, 18, 19];

    /// <summary>Returns the Debian installation of a version, or else downloads the version once.</summary>
    /// <exception cref="BuildException">The version is not installed and cannot be downloaded.</exception>
    public static async Task<ServerInstallation> GetAsync(int major, CancellationToken cancellation) =>
        IsInstalled(major)
            ? new ServerInstallation($"postgresql-{major}", GetDebianDirectory(major))
            : await DownloadAsync(major, cancellation);

    /// <summary>Returns whether a major version is newer than every installed version of PostgreSQL.</summary>
    public static bool IsNewerThanInstalled(int major) => major > Supported.LastOrDefault(IsInstalled);

    private static string GetDebianDirectory(int major) => $"/usr/lib/postgresql/{major}/bin";

    private static bool IsInstalled(int major) => File.Exists(Path.Join(GetDebianDirectory(major), "postgres"));

    private static async Task<ServerInstallation> DownloadAsync(int major, CancellationToken cancellation)
    {
        var name = $"postgresql-{major}";
        var installed = GetDebianDirectory(major);
        var prefix = Path.Join(Downloads, $"{major}");
        var isFromDebian = major > NewestOnCondaForge;
        await DownloadOnceAsync(prefix, () =>
            isFromDebian
                ? UnpackAsync(name, prefix, $"{installed}/*", cancellation)
                : CondaForge.InstallAsync(prefix, [$"postgresql={major}"], cancellation)
        );
        return new ServerInstallation(name, Path.Join(prefix, isFromDebian ? installed : "bin"));
    }

    /// <summary>
    /// Downloads PostgreSQL 17, 18 and Debian's newest pgBackRest once. The installed pgBackRest may be too old for
    /// those versions.
    /// </summary>
    /// <returns>The environment variables with which the tests of a major upgrade find them.</returns>
    /// <exception cref="BuildException">A download failed.</exception>
    public static async Task<Dictionary<string, string>> GetUpgradeEnvironmentAsync(CancellationToken cancellation)
    {
        // All versions come from one source, because pg_upgrade can fail if the old one has a later minor release.
        var old = await DownloadAsync(Supported.LastOrDefault(IsInstalled, 17), cancellation);
        var postgres = await DownloadAsync(18, cancellation);
        return new()
        {
            ["HAAGENT_TEST_UPGRADE_FROM_BIN"] = old.BinDirectory,
            ["HAAGENT_TEST_PG17_BIN"] = (await DownloadAsync(17, cancellation)).BinDirectory,
            ["HAAGENT_TEST_PG18_BIN"] = postgres.BinDirectory,
            ["HAAGENT_TEST_PG18_PGBACKREST"] = await GetNewestAsync(NewestPrograms.PgBackRest, cancellation),
        };
    }

    /// <summary>Downloads a program from Debian unstable once, and returns its path.</summary>
    /// <param name="program">The path of the executable in the package of the same name.</param>
    /// <exception cref="BuildException">The download failed.</exception>
    public static async Task<string> GetNewestAsync(string program, CancellationToken cancellation)
    {
        var package = Path.GetFileName(program);
        var prefix = Path.Join(Downloads, package);
        await DownloadOnceAsync(prefix, () => UnpackAsync(package, prefix, program, cancellation));
        return Path.Join(prefix, program);
    }

    public static async Task DownloadOnceAsync(string prefix, Func<Task> download)
    {
        var completed = Path.Join(prefix, ".completed");
        if (!File.Exists(completed))
        {
            Paths.DeleteDirectory(prefix);
            await download();
            await File.WriteAllTextAsync(completed, "");
        }
    }

    /// <summary>
    /// Unpacks Debian's package with all of its dependencies. The executables need a newer C library than the host may
    /// have, so they are changed to use the unpacked dynamic linker and libraries.
    /// </summary>
    /// <param name="programs">The path of the executables in the package. The file name may have wildcards.</param>
    private static async Task UnpackAsync(
        string package,
        string prefix,
        string programs,
        CancellationToken cancellation
    )
    {
        Directory.CreateDirectory(prefix);
        await using var scope = new ProcessScope();
        var archive = new DebianArchive(scope, cancellation);
        await archive.UpdateAsync("sid", "experimental");

        // Only this package may come from experimental, whose other packages often cannot be installed together.
        var preferences = Path.Join(scope.Directory, "preferences");
        var pin = $"Package: src:{package}\nPin: release a=experimental\nPin-Priority: 500\n";
        await File.WriteAllTextAsync(preferences, pin, cancellation);
        await archive.UnpackAsync(
            prefix,
            "install",
            "--download-only",
            "--yes",
            "--no-install-recommends",
            $"--option=Dir::Etc::Preferences={preferences}",
            package
        );
        var libraries = Path.Join(prefix, "usr/lib/x86_64-linux-gnu");
        foreach (var program in Directory.GetFiles(prefix, programs.TrimStart('/')))
        {
            var linker = Path.Join(libraries, "ld-linux-x86-64.so.2");
            await archive.RunAsync("patchelf", ["--set-interpreter", linker, program]);
            await archive.RunAsync("patchelf", ["--force-rpath", "--set-rpath", libraries, program]);
        }
    }
}
