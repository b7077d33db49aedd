using HaAgent.Postgres.Config;

namespace HaAgent.Postgres.Control;

/// <summary>Queries the installed <c>postgres</c> executable for its version and its parameter definitions.</summary>
internal sealed class ServerBinary(ProcessRunner runner, Func<PostgresEffectiveConfiguration> configuration)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private volatile Known? _known;

    /// <summary>The version from the last query. Unknown before the first query.</summary>
    public PostgresVersion LastVersion => _known?.Version ?? PostgresVersion.Unknown;

    /// <summary>Returns the version of the executable. The result is cached until the file changes.</summary>
    /// <returns>Null if the executable cannot be run.</returns>
    public async Task<Known?> AskAsync(CancellationToken stop)
    {
        var path = configuration().Tool("postgres");
        var modified = File.Exists(path) ? File.GetLastWriteTimeUtc(path) : default;
        if (_known is { } known && known.Path == path && known.Modified == modified)
        {
            return known;
        }

        var result = await runner.RunAsync(new Command(path, ["--version"]), Timeout, stop);
        if (!result.Succeeded || !PostgresVersion.TryParse(result.Output, out var version))
        {
            return null;
        }

        var text = result.Output.Trim();
        // Remove the product name from output such as "postgres (PostgreSQL) 15.18 (Debian 15.18-0+deb12u1)".
        text = text[(text.IndexOf(')', StringComparison.Ordinal) + 1)..].Trim();
        _known = new Known(path, modified, version, text);
        return _known;
    }

    /// <summary>Returns the catalog from <c>--describe-config</c>, or an empty catalog if the command fails.</summary>
    public async Task<ParameterCatalog> DescribeAsync(CancellationToken stop)
    {
        var result = await runner.RunAsync(
            new Command(configuration().Tool("postgres"), ["--describe-config"]),
            Timeout,
            stop
        );
        return result.Succeeded ? ParameterCatalog.FromDescription(result.Output) : ParameterCatalog.Nothing;
    }

    /// <param name="VersionText">The version in the format of <c>server_version</c>.</param>
    internal sealed record Known(string Path, DateTime Modified, PostgresVersion Version, string VersionText);
}
