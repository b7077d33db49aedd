using HaAgent.Postgres.Control;
using HaAgent.Postgres.Sql;

namespace HaAgent.Postgres.Config;

/// <summary>
/// Provides the <see cref="ParameterCatalog"/>: from the running server if possible, otherwise from the cache file,
/// otherwise from <c>postgres --describe-config</c>.
/// </summary>
/// <remarks>
/// Each catalog belongs to one server version. After a package upgrade, the executable on disk may be newer than the
/// running server.
/// </remarks>
internal sealed class ParameterKnowledge(ServerBinary binary, string dataDirectory)
{
    private volatile Known? _known;
    private volatile ParameterCatalog? _complete;

    /// <summary>The latest catalog from <c>pg_settings</c> of this data directory; null if there is none.</summary>
    public ParameterCatalog? Complete => _complete;

    private string CacheFile => Path.Combine(dataDirectory, "haagent.parameters.json");

    /// <summary>Reads the previous agent's catalog, to check the first configuration from the DCS.</summary>
    public async Task LoadAsync()
    {
        try
        {
            _complete = ParameterCatalog.FromJson(await File.ReadAllTextAsync(CacheFile), key: null);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The catalog will be read from the server once it is running.
        }
    }

    /// <summary>Returns the catalog for a server that will be started from the installed executable.</summary>
    public async Task<ParameterCatalog> OfInstalledAsync(CancellationToken stop)
    {
        if (await binary.AskAsync(stop) is not { } installed)
        {
            return ParameterCatalog.Nothing;
        }

        if (_known is { } known && known.Version == installed.VersionText)
        {
            return known.Catalog;
        }

        var kept = File.Exists(CacheFile)
            ? ParameterCatalog.FromJson(await File.ReadAllTextAsync(CacheFile, stop), installed.VersionText)
            : null;
        var catalog = kept ?? await binary.DescribeAsync(stop);
        _known = new Known(installed.VersionText, catalog);
        return catalog;
    }

    /// <summary>Reads the catalog from the running server and caches it for later starts.</summary>
    public async Task<ParameterCatalog> OfRunningAsync(SqlSession session)
    {
        var version = (string)(await session.QueryAsync(PostgresQueries.Version))[0][0]!;
        if (_known is { Catalog.IsComplete: true } known && known.Version == version)
        {
            return _complete = known.Catalog;
        }

        var rows = await session.QueryAsync(PostgresQueries.Parameters);
        var catalog = ParameterCatalog.FromServer(
            rows.Select(row => new ParameterRow(
                (string)row[0]!, // name, vartype and context are never null
                (string)row[1]!,
                (string?)row[2],
                (string?)row[3],
                (string?)row[4],
                [.. ((string?)row[5])?.Split('\n') ?? []],
                (string)row[6]!
            ))
        );
        _known = new Known(version, catalog);
        _complete = catalog;
        try
        {
            AtomicFile.Write(CacheFile, catalog.ToJson(version), AtomicFile.ModeFor(CacheFile, dataDirectory));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The cache is only an optimization. A full disk is reported by the writes that matter.
        }

        return catalog;
    }

    private sealed record Known(string Version, ParameterCatalog Catalog);
}
