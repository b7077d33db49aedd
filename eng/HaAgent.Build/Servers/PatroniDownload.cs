using HaAgent.Build.Common;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Servers;

/// <summary>Downloads Patroni for the migration tests, which cannot do so from their network namespace.</summary>
internal static class PatroniDownload
{
    /// <summary>Downloads the packages unless they are cached, and returns their directory.</summary>
    /// <exception cref="BuildException">The download failed, or Patroni does not run on this system.</exception>
    public static async Task<string> EnsureAsync(CancellationToken cancellation)
    {
        await using var scope = new ProcessScope();
        var packages = Path.Join(Paths.Artifacts, "patroni");
        var unpack = new Invocation("tests/HaAgent.Testing/Patroni/unpack.sh", [scope.Directory, packages]);
        await scope.RunQuietlyAsync(unpack with { Timeout = TimeSpan.FromMinutes(10) }, cancellation);
        return packages;
    }
}
