using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.Bench;

/// <summary>A Patroni installation that <c>patroni.sh</c> has unpacked from the Debian package.</summary>
/// <param name="Name">The product name and version.</param>
/// <param name="Agent">The path of <c>patroni</c>.</param>
/// <param name="Ctl">The path of <c>patronictl</c>.</param>
internal sealed record PatroniInstallation(string Name, string Agent, string Ctl)
{
    /// <summary>Downloads the package if necessary and unpacks it.</summary>
    /// <returns>The installation, or null and a message that explains why Patroni is unavailable.</returns>
    public static async Task<(PatroniInstallation? Installation, string SkipMessage)> UnpackAsync(
        TempDirectory directory,
        string repository
    )
    {
        var unpacked = await CommandRunner.RunAsync(
            Path.Combine(repository, "tests/HaAgent.Bench/patroni.sh"),
            [directory.Path, Path.Combine(repository, "artifacts/patroni")],
            TimeSpan.FromMinutes(9)
        );
        if (unpacked.ExitCode != 0)
        {
            return (null, $"Skipping Patroni: {unpacked.Err.TrimEnd().Split('\n')[^1]}");
        }

        var version = (
            await CommandRunner.RunAsync(directory.GetFilePath("patroni"), ["--version"], TimeSpan.FromMinutes(1))
        )
            .EnsureSuccess()
            .Out.Trim();
        return (
            new PatroniInstallation(
                version.Replace("patroni", "Patroni", StringComparison.Ordinal),
                directory.GetFilePath("patroni"),
                directory.GetFilePath("patronictl")
            ),
            ""
        );
    }
}
