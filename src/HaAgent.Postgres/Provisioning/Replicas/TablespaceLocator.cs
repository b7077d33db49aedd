using System.Text.RegularExpressions;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Server.Monitoring;

namespace HaAgent.Postgres.Provisioning.Replicas;

/// <summary>Determines the directories into which <c>pg_basebackup</c> will write the source's tablespaces.</summary>
/// <remarks>
/// A failed <c>pg_basebackup</c> can leave files in these directories, possibly without the links in <c>pg_tblspc</c>.
/// The next attempt would reject the directories as not empty. The source is therefore queried before the base backup,
/// so that the agent knows which directories to clean up.
/// </remarks>
internal sealed partial class TablespaceLocator(ServerClient context)
{
    private const string MappingOption = "--tablespace-mapping=";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>Returns the local directories for the source's tablespaces, by OID.</summary>
    /// <returns>
    /// The directories, or none if the source cannot be queried. That failure does not prevent the base
    /// backup.
    /// </returns>
    public async Task<Dictionary<string, string>> LocateAsync(
        UpstreamAddress source,
        CancellationToken cancellationToken
    )
    {
        try
        {
            await using var session = await context.ConnectAsync(source, Timeout, cancellationToken);
            var rows = await session.QueryAsync(PostgresQueries.Tablespaces);
            var arguments = context.Configuration.BaseBackupArguments;
            return rows.Where(row => Path.IsPathRooted((string)row[1]!))
                .ToDictionary(row => (string)row[0]!, row => ApplyMapping(arguments, (string)row[1]!));
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // This query connects as the rewind user. The base backup connects as the replication user, so it may still
            // succeed.
            var detail = SqlErrors.Describe(e);
            context.Warn(
                $"Could not list the tablespaces of {source.Host} as the user of postgresql.authentication.rewind ({detail}). "
                    + "If that server has tablespaces and the base backup is interrupted, empty their directories on this host manually"
            );
            return [];
        }
    }

    /// <summary>
    /// Applies the <c>--tablespace-mapping=OLD=NEW</c> options to a location. A backslash escapes an equals sign within
    /// a path.
    /// </summary>
    internal static string ApplyMapping(IEnumerable<string> arguments, string location)
    {
        var targets =
            from argument in arguments
            where argument.StartsWith(MappingOption, StringComparison.Ordinal)
            let paths = SeparatorPattern().Split(argument[MappingOption.Length..])
            where paths.Length == 2 && NormalizePath(paths[0]) == location
            select NormalizePath(paths[1]);
        return targets.FirstOrDefault(location);
    }

    private static string NormalizePath(string path) =>
        Path.TrimEndingDirectorySeparator(path.Replace(@"\=", "=", StringComparison.Ordinal));

    [GeneratedRegex(@"(?<!\\)=")]
    private static partial Regex SeparatorPattern();
}
