using HaAgent.Platform.Processes;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Configuration.Versions;

namespace HaAgent.Postgres.Server.Control;

/// <summary>Queries the installed <c>postgres</c> executable for its version and its parameter definitions.</summary>
internal sealed class ServerBinary(ProcessRunner runner, Func<PostgresEffectiveConfiguration> configuration)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private volatile BinaryInfo? _cached;

    /// <summary>The version from the last successful query. Unknown until a query has succeeded.</summary>
    public PostgresVersion LastVersion => _cached?.Version ?? PostgresVersion.Unknown;

    /// <summary>Queries the version of the executable. The result is cached until the executable changes.</summary>
    /// <returns>The executable's path and version, or null if it cannot be run or prints no version.</returns>
    public async Task<BinaryInfo?> GetInfoAsync(CancellationToken cancellationToken)
    {
        var path = configuration().GetToolPath("postgres");
        var modified = File.Exists(path) ? File.GetLastWriteTimeUtc(path) : default;
        if (_cached is { } cached && cached.Path == path && cached.Modified == modified)
        {
            return cached;
        }

        var result = await runner.RunAsync(new Command(path, ["--version"]), Timeout, cancellationToken);
        if (!result.Succeeded || !PostgresVersion.TryParse(result.Output, out var version))
        {
            return null;
        }

        var text = result.Output.Trim();
        // Remove the product name from output such as "postgres (PostgreSQL) 15.18 (Debian 15.18-0+deb12u1)".
        text = text[(text.IndexOf(')', StringComparison.Ordinal) + 1)..].Trim();
        _cached = new BinaryInfo(path, modified, version, text);
        return _cached;
    }

    /// <summary>Returns the catalog from <c>--describe-config</c>, or an empty catalog if the command fails.</summary>
    public async Task<ParameterCatalog> ReadParameterCatalogAsync(CancellationToken cancellationToken)
    {
        var result = await runner.RunAsync(
            new Command(configuration().GetToolPath("postgres"), ["--describe-config"]),
            Timeout,
            cancellationToken
        );
        return result.Succeeded ? ParameterCatalog.FromDescribeConfig(result.Output) : ParameterCatalog.Empty;
    }

    /// <param name="VersionText">The version in the format of <c>server_version</c>.</param>
    internal sealed record BinaryInfo(string Path, DateTime Modified, PostgresVersion Version, string VersionText)
    {
        /// <summary>The warning about an untested version, or null.</summary>
        public string? Warning =>
            Version.IsUntested
                ? $"{Path} is PostgreSQL {Version.Major}, and this HaAgent was tested with versions {PostgresVersion.OldestMajor} to {PostgresVersion.NewestMajor}. "
                    + "A crashed primary recovers in place instead of handing over. Upgrade HaAgent"
                : null;
    }
}
