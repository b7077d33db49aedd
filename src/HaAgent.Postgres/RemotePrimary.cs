using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Sql;
using Npgsql;

namespace HaAgent.Postgres;

/// <summary>Finds the primary among the hosts of a remote cluster, for tools that accept only one address.</summary>
internal sealed class RemotePrimary(ServerContext context)
{
    private static readonly TimeSpan Within = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Narrows <paramref name="source"/> to one address: the primary, or else the standby with the highest LSN. The
    /// first address is used if there is only one or if no host responds.
    /// </summary>
    public async Task<Upstream> FindAsync(Upstream source, CancellationToken stop)
    {
        Upstream? standby = null;
        var most = Lsn.Unknown;
        var urls = WalSource.Urls(source).ToList();
        foreach (var url in urls.Count > 1 ? urls : [])
        {
            var host = source with { ConnUrl = url };
            switch (await AskAsync(url, stop))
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

    /// <summary>Returns null if the host cannot be queried.</summary>
    private async Task<(bool InRecovery, Lsn Has)?> AskAsync(string url, CancellationToken stop)
    {
        if (!UpstreamAddress.TryParse(url, out var address))
        {
            return null;
        }

        try
        {
            await using var session = await SqlSession.OpenAsync(
                context.Connections.ForRewind(address),
                context.Clock,
                Within,
                stop
            );
            var row = (await session.QueryAsync(PostgresQueries.LeaderFacts))[0];
            return (row[1] is true, Lsn.TryParse((string?)row[3], out var position) ? position : Lsn.Unknown);
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            return null;
        }
    }
}
