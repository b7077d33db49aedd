using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.Bench;

/// <summary>Patroni from the Debian package, as <c>patroni.sh</c> unpacks it.</summary>
/// <param name="Name">The product name and version.</param>
internal sealed record Patroni(string Name, string Agent, string Ctl)
{
    /// <summary>Downloads the package if necessary and unpacks it.</summary>
    /// <returns>The installation, or null and a message that explains why Patroni is unavailable.</returns>
    public static async Task<(Patroni? Installation, string SkipMessage)> UnpackAsync(
        TempFolder folder,
        string repository
    )
    {
        var unpacked = await Command.RunAsync(
            Path.Combine(repository, "tests/HaAgent.Bench/patroni.sh"),
            [folder.Path, Path.Combine(repository, "artifacts/patroni")],
            TimeSpan.FromMinutes(9)
        );
        if (unpacked.ExitCode != 0)
        {
            return (null, $"Skipping Patroni: {unpacked.Err.TrimEnd().Split('\n')[^1]}");
        }

        var version = (await Command.RunAsync(folder.File("patroni"), ["--version"], TimeSpan.FromMinutes(1)))
            .OrThrow()
            .Out.Trim();
        return (
            new Patroni(
                version.Replace("patroni", "Patroni", StringComparison.Ordinal),
                folder.File("patroni"),
                folder.File("patronictl")
            ),
            ""
        );
    }
}
