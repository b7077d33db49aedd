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
        var links = await LinkAsync([PgBouncer, PgBackRest], cancellation);

        await using var scope = new ProcessScope();
        await PrintVersionAsync(Path.Join(postgres.BinDirectory, "postgres"), "--version");
        await PrintVersionAsync(Path.Join(links, "pgbouncer"), "--version");
        await PrintVersionAsync(Path.Join(links, "pgbackrest"), "version");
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

    /// <summary>Downloads the programs once, and returns a directory for <c>PATH</c> that has only them.</summary>
    /// <remarks>The programs of their dependencies are unpacked beside them, and may not run on this system.</remarks>
    /// <exception cref="BuildException">A download failed.</exception>
    public static async Task<string> LinkAsync(string[] programs, CancellationToken cancellation)
    {
        var links = Path.Join(PostgresVersions.Downloads, "newest");
        Paths.DeleteDirectory(links);
        Directory.CreateDirectory(links);
        foreach (var program in programs)
        {
            var target = await PostgresVersions.GetNewestAsync(program, cancellation);
            File.CreateSymbolicLink(Path.Join(links, Path.GetFileName(program)), target);
        }

        return links;
    }
}
