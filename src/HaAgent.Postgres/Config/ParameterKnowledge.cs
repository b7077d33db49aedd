using HaAgent.Postgres.Control;
using HaAgent.Postgres.Sql;

namespace HaAgent.Postgres.Config;

/// <summary>
/// Keeps the catalogue of parameters: from the server when it answers, otherwise from the file, otherwise the incomplete one.
/// </summary>
/// <remarks>
/// Each catalogue is kept for one version. The program on disk may be newer than the running server, because an upgrade of the package replaces
/// only the program.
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
            _complete = ParameterCatalog.FromJson(await File.ReadAllTextAsync(CacheFile).ConfigureAwait(false), null);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The server is asked when it runs.
        }
    }

    /// <summary>For a server that is to be started from the program on disk.</summary>
    public async Task<ParameterCatalog> OfInstalledAsync(CancellationToken stop)
    {
        if (await binary.AskAsync(stop).ConfigureAwait(false) is not { } installed)
        {
            return ParameterCatalog.Nothing;
        }

        if (_known is { } known && known.Version == installed.VersionText)
        {
            return known.Catalog;
        }

        var kept = File.Exists(CacheFile)
            ? ParameterCatalog.FromJson(
                await File.ReadAllTextAsync(CacheFile, stop).ConfigureAwait(false),
                installed.VersionText
            )
            : null;
        var catalog = kept ?? await binary.DescribeAsync(stop).ConfigureAwait(false);
        _known = new(installed.VersionText, catalog);
        return catalog;
    }

    /// <summary>For the server that runs, from itself. Its answer is kept for starts to come.</summary>
    public async Task<ParameterCatalog> OfRunningAsync(SqlSession session)
    {
        var version = (string)(await session.QueryAsync(PostgresQueries.Version).ConfigureAwait(false))[0][0]!; // always one row
        if (_known is { Catalog.IsComplete: true } known && known.Version == version)
        {
            return _complete = known.Catalog;
        }

        var rows = await session.QueryAsync(PostgresQueries.Parameters).ConfigureAwait(false);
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
        _known = new(version, catalog);
        _complete = catalog;
        try
        {
            AtomicFile.Write(CacheFile, catalog.ToJson(version), AtomicFile.ModeFor(CacheFile, dataDirectory));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The file only saves a question later, so a full disk is no problem here. It is reported where it matters.
        }

        return catalog;
    }

    private sealed record Known(string Version, ParameterCatalog Catalog);
}
