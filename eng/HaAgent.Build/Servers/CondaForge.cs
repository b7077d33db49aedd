using HaAgent.Build.Common;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Servers;

/// <summary>Downloads programs that Debian lacks from conda-forge.</summary>
internal static class CondaForge
{
    private const string KubernetesVersion = "1.34";
    private const string RuffVersion = "0.16.9";
    private const string MypyVersion = "2.3.0";

    /// <summary>Downloads Kubernetes, Helm and CoreDNS once, and returns the directory of their programs.</summary>
    public static async Task<string> GetKubernetesAsync(CancellationToken cancellation)
    {
        var prefix = Path.Join(PostgresVersions.Downloads, $"kubernetes-{KubernetesVersion}");
        string[] parts = ["server", "node", "client"];
        string[] packages =
        [
            .. parts.Select(part => $"kubernetes-{part}={KubernetesVersion}"),
            "kubernetes-helm",
            "coredns",
        ];
        await PostgresVersions.DownloadOnceAsync(prefix, () => InstallAsync(prefix, packages, cancellation));
        return Path.Join(prefix, "bin");
    }

    /// <summary>Downloads rclone, which serves S3 in the tests, once. Returns the directory of the program.</summary>
    public static async Task<string> GetRcloneAsync(CancellationToken cancellation)
    {
        var prefix = Path.Join(PostgresVersions.Downloads, "rclone");
        await PostgresVersions.DownloadOnceAsync(prefix, () => InstallAsync(prefix, ["rclone"], cancellation));
        return Path.Join(prefix, "bin");
    }

    /// <summary>Downloads only Helm once, and returns the path of the program.</summary>
    public static async Task<string> GetHelmAsync(CancellationToken cancellation)
    {
        var prefix = Path.Join(PostgresVersions.Downloads, "helm");
        await PostgresVersions.DownloadOnceAsync(prefix, () =>
            InstallAsync(prefix, ["kubernetes-helm=4.2"], cancellation)
        );
        return Path.Join(prefix, "bin/helm");
    }

    /// <summary>Downloads Ruff and mypy once, and returns the directory of their programs.</summary>
    public static async Task<string> GetPythonCheckersAsync(CancellationToken cancellation)
    {
        var prefix = Path.Join(PostgresVersions.Downloads, $"ruff-{RuffVersion}-mypy-{MypyVersion}");
        string[] packages = [$"ruff={RuffVersion}", $"mypy={MypyVersion}"];
        await PostgresVersions.DownloadOnceAsync(prefix, () => InstallAsync(prefix, packages, cancellation));
        return Path.Join(prefix, "bin");
    }

    /// <exception cref="BuildException">micromamba is missing, or the download failed.</exception>
    public static async Task InstallAsync(string prefix, string[] packages, CancellationToken cancellation)
    {
        var path = Environment.GetEnvironmentVariable("PATH") ?? "";
        if (!path.Split(':').Any(directory => File.Exists(Path.Join(directory, "micromamba"))))
        {
            throw new BuildException($"Install micromamba, which is needed to download {string.Join(' ', packages)}.");
        }

        string[] arguments =
        [
            "create",
            "--yes",
            "--quiet",
            "--override-channels",
            "--channel",
            "conda-forge",
            "--root-prefix",
            Path.Join(PostgresVersions.Downloads, "packages"),
            "--prefix",
            prefix,
            .. packages,
        ];
        await using var scope = new ProcessScope();
        await scope.RunQuietlyAsync(
            new Invocation("micromamba", arguments) { Timeout = TimeSpan.FromMinutes(10) },
            cancellation
        );
    }
}
