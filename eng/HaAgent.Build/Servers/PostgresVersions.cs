using HaAgent.Build.Common;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Servers;

/// <summary>Provides the supported major versions of PostgreSQL.</summary>
internal static class PostgresVersions
{
    /// <summary>
    /// The download directory. It is outside the repository, because the postgres user must be able to read it.
    /// </summary>
    private static readonly string Downloads = $"/var/tmp/haagent-postgresql-{Environment.UserName}";

    public static IReadOnlyList<int> Supported { get; } = [13, 14, 15, 16, 17, 18];

    /// <summary>Returns the Debian installation of a version, or else downloads the conda-forge build once.</summary>
    /// <exception cref="BuildException">The version is not installed and cannot be downloaded.</exception>
    public static async Task<ServerInstallation> GetAsync(int major, CancellationToken cancellation)
    {
        var name = $"postgresql-{major}";
        var installed = $"/usr/lib/postgresql/{major}/bin";
        if (File.Exists(Path.Join(installed, "postgres")))
        {
            return new ServerInstallation(name, installed);
        }

        var prefix = Path.Join(Downloads, $"{major}");
        var completed = Path.Join(prefix, ".completed");
        if (!File.Exists(completed))
        {
            await DownloadAsync(major, prefix, cancellation);
            await File.WriteAllTextAsync(completed, "", cancellation);
        }

        return new ServerInstallation(name, Path.Join(prefix, "bin"));
    }

    private static async Task DownloadAsync(int major, string prefix, CancellationToken cancellation)
    {
        var path = Environment.GetEnvironmentVariable("PATH") ?? "";
        if (!path.Split(':').Any(directory => File.Exists(Path.Join(directory, "micromamba"))))
        {
            throw new BuildException(
                $"PostgreSQL {major} is not installed. Install postgresql-{major}, or micromamba to download it."
            );
        }

        Paths.DeleteDirectory(prefix);
        string[] arguments =
        [
            "create",
            "--yes",
            "--quiet",
            "--override-channels",
            "--channel",
            "conda-forge",
            "--root-prefix",
            Path.Join(Downloads, "packages"),
            "--prefix",
            prefix,
            $"postgresql={major}",
        ];
        await using var scope = new ProcessScope();
        await scope.RunQuietlyAsync(
            new Invocation("micromamba", arguments) { Timeout = TimeSpan.FromMinutes(10) },
            cancellation
        );
    }
}
