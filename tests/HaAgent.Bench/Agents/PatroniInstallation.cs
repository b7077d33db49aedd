using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.Bench.Agents;

/// <summary>Unpacks Patroni from the Debian package with <c>patroni.sh</c>.</summary>
internal static class PatroniInstallation
{
    /// <summary>Downloads the package if necessary and unpacks it.</summary>
    /// <returns>The agent, or null if Patroni is unavailable. The reason is then printed.</returns>
    public static async Task<MeasuredAgent?> UnpackAsync(TempDirectory directory, string repository)
    {
        var unpacked = await CommandRunner.RunAsync(
            Path.Combine(repository, "tests/HaAgent.Bench/patroni.sh"),
            [directory.Path, Path.Combine(repository, "artifacts/patroni")],
            TimeSpan.FromMinutes(9)
        );
        if (unpacked.ExitCode != 0)
        {
            Console.WriteLine($"Skipping Patroni: {unpacked.Err.TrimEnd().Split('\n')[^1]}");
            return null;
        }

        var program = directory.GetFilePath("patroni");
        var version = await MeasuredAgent.ReadVersionAsync(program);
        return new MeasuredAgent(
            version.Replace("patroni", "Patroni", StringComparison.Ordinal),
            program,
            directory.GetFilePath("patronictl")
        );
    }
}
