using HaAgent.Build.Common;
using HaAgent.Build.Processes;

namespace HaAgent.Build.Servers;

/// <summary>The newest PostgreSQL, PgBouncer and pgBackRest that Debian has. None of them is installed.</summary>
internal static class NewestPrograms
{
    public const string PgBackRest = "usr/bin/pgbackrest";
    private const string PgBouncer = "usr/sbin/pgbouncer";

    /// <summary>Downloads the programs once, and prints their versions.</summary>
    /// <returns>The environment variables with which the tests use them.</returns>
    /// <exception cref="BuildException">A download failed, or a program does not run on this system.</exception>
    public static async Task<Dictionary<string, string>> GetEnvironmentAsync(CancellationToken cancellation)
    {
        var postgres = await PostgresVersions.GetAsync(PostgresVersions.Supported[^1], cancellation);
        var pgBouncer = await PostgresVersions.GetNewestAsync(PgBouncer, cancellation);
        var pgBackRest = await PostgresVersions.GetNewestAsync(PgBackRest, cancellation);

        // The programs of the dependencies are beside these two, and may not run on this system.
        var links = Path.Join(PostgresVersions.Downloads, "newest");
        Paths.DeleteDirectory(links);
        Directory.CreateDirectory(links);
        File.CreateSymbolicLink(Path.Join(links, "pgbouncer"), pgBouncer);
        File.CreateSymbolicLink(Path.Join(links, "pgbackrest"), pgBackRest);

        await using var scope = new ProcessScope();
        await PrintVersionAsync(Path.Join(postgres.BinDirectory, "postgres"), "--version");
        await PrintVersionAsync(pgBouncer, "--version");
        await PrintVersionAsync(pgBackRest, "version");
        return new()
        {
            ["HAAGENT_TEST_PG_BIN"] = postgres.BinDirectory,
            ["PATH"] = $"{links}:{postgres.BinDirectory}:{Environment.GetEnvironmentVariable("PATH")}",
        };

        async Task PrintVersionAsync(string program, string argument)
        {
            var version = await scope.RunQuietlyAsync(new Invocation(program, [argument]), cancellation);
            Console.WriteLine($"  {version.Trim().ReplaceLineEndings(", ")}");
        }
    }
}
