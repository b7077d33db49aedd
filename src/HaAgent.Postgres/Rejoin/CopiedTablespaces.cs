using System.Text.RegularExpressions;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Sql;
using Npgsql;

namespace HaAgent.Postgres.Rejoin;

/// <summary>Where <c>pg_basebackup</c> will put the tablespaces of the server that it copies.</summary>
/// <remarks>
/// It refuses a folder that is not empty, and after a failure it leaves there what it has copied so far. The links to these folders may be
/// missing then. So the source is asked before the copy.
/// </remarks>
internal sealed partial class CopiedTablespaces(ServerContext context)
{
    private const string Mapping = "--tablespace-mapping=";

    private static readonly TimeSpan Within = TimeSpan.FromSeconds(10);

    /// <returns>Nothing when the source does not tell: the copy can be made all the same.</returns>
    public async Task<List<string>> AskAsync(UpstreamAddress source, CancellationToken stop)
    {
        try
        {
            var session = await SqlSession
                .OpenAsync(context.Connections.ForRewind(source), context.Clock, Within, stop)
                .ConfigureAwait(false);
            await using (session.ConfigureAwait(false))
            {
                var rows = await session.QueryAsync(PostgresQueries.Tablespaces).ConfigureAwait(false);
                return
                [
                    .. rows.Select(row => (string)row[1]!)
                        .Where(Path.IsPathRooted)
                        .Select(place => Mapped(context.Configuration.BaseBackupArguments, place)),
                ];
            }
        }
        catch (Exception e) when (e is not OperationCanceledException) // for example a certificate that cannot be read; the copy uses another user's
        {
            context.Warn(
                $"{source.Host} did not tell the user of postgresql.authentication.rewind its tablespaces "
                    + $"({(e is NpgsqlException refusal ? SqlErrors.Describe(refusal) : e.Message)}). If it has any and the copy is broken off, empty their folders here by hand"
            );
            return [];
        }
    }

    /// <summary>Where the options of pg_basebackup lead a tablespace: <c>OLD=NEW</c>, with a backslash before an equals sign within a path.</summary>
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
