using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Sql;
using Npgsql;

namespace HaAgent.Postgres;

/// <summary>Finds out which host of a remote cluster is its primary, for tools that take one address.</summary>
internal sealed class RemotePrimary(ServerContext context)
{
    private static readonly TimeSpan Within = TimeSpan.FromSeconds(5);

    /// <returns>The same with one address: of the primary, else of the standby with the most WAL. The given one if it has a single address, or nobody answers.</returns>
    public async Task<Upstream> FindAsync(Upstream source, CancellationToken stop)
    {
        Upstream? standby = null;
        var most = Lsn.Unknown;
        var urls = WalSource.Urls(source).ToList();
        foreach (var url in urls.Count > 1 ? urls : [])
        {
            var host = source with { ConnUrl = url };
            switch (await AskAsync(url, stop).ConfigureAwait(false))
            {
                case { InRecovery: false }:
                    return host;
                case { Has: var has } when standby is null || has > most:
                    (standby, most) = (host, has);
                    break;
            }
        }

        return standby ?? source with { ConnUrl = urls.FirstOrDefault(source.ConnUrl) };
    }

    /// <summary>Null: it does not say.</summary>
    private async Task<(bool InRecovery, Lsn Has)?> AskAsync(string url, CancellationToken stop)
    {
        if (!UpstreamAddress.TryParse(url, out var address))
        {
            return null;
        }

        try
        {
            var session = await SqlSession
                .OpenAsync(context.Connections.ForRewind(address), context.Clock, Within, stop)
                .ConfigureAwait(false);
            await using (session.ConfigureAwait(false))
            {
                var row = (await session.QueryAsync(PostgresQueries.LeaderFacts).ConfigureAwait(false))[0];
                return (row[1] is true, Lsn.TryParse((string?)row[3], out var position) ? position : Lsn.Unknown);
            }
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            return null;
        }
    }
}
