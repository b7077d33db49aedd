using System.Text.RegularExpressions;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Sql;
using Npgsql;

namespace HaAgent.Postgres.Rejoin;

/// <summary>Determines the directories into which <c>pg_basebackup</c> will write the source's tablespaces.</summary>
/// <remarks>
/// <c>pg_basebackup</c> rejects a non-empty directory, yet leaves its partial output there after a failure, possibly
/// without the links in <c>pg_tblspc</c>. The source is therefore queried before the base backup.
/// </remarks>
internal sealed partial class CopiedTablespaces(ServerContext context)
{
    private const string Mapping = "--tablespace-mapping=";

    private static readonly TimeSpan Within = TimeSpan.FromSeconds(10);

    /// <returns>An empty list if the source cannot be queried. The base backup can proceed anyway.</returns>
    public async Task<List<string>> AskAsync(UpstreamAddress source, CancellationToken stop)
    {
        try
        {
            await using var session = await SqlSession.OpenAsync(
                context.Connections.ForRewind(source),
                context.Clock,
                Within,
                stop
            );
            var rows = await session.QueryAsync(PostgresQueries.Tablespaces);
            return
            [
                .. rows.Select(row => (string)row[1]!)
                    .Where(Path.IsPathRooted)
                    .Select(place => Mapped(context.Configuration.BaseBackupArguments, place)),
            ];
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            // The base backup connects as another user, so it may still succeed.
            var detail = e is NpgsqlException sqlError ? SqlErrors.Describe(sqlError) : e.Message;
            context.Warn(
                $"Could not list the tablespaces of {source.Host} as the user of postgresql.authentication.rewind ({detail}). "
                    + "If it has any and the base backup is interrupted, empty their directories on this host manually"
            );
            return [];
        }
    }

    /// <summary>
    /// Applies the <c>--tablespace-mapping=OLD=NEW</c> options to a location. A backslash escapes an equals sign within
    /// a path.
    /// </summary>
    internal static string Mapped(IEnumerable<string> arguments, string location)
    {
        foreach (var argument in arguments.Where(argument => argument.StartsWith(Mapping, StringComparison.Ordinal)))
        {
            if (Separator().Split(argument[Mapping.Length..]) is [var from, var to] && Plain(from) == location)
            {
                return Plain(to);
            }
        }

        return location;
    }

    private static string Plain(string path) =>
        Path.TrimEndingDirectorySeparator(path.Replace(@"\=", "=", StringComparison.Ordinal));

    [GeneratedRegex(@"(?<!\\)=")]
    private static partial Regex Separator();
}
