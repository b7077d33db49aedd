using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Server.Monitoring;
using Npgsql;

namespace HaAgent.Postgres.Replication.StandbyClusters;

/// <summary>Finds the primary among the hosts of a remote cluster, for tools that accept only one address.</summary>
internal sealed class RemotePrimaryLocator(ServerClient context)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Narrows <paramref name="source"/> to one address: the primary, or else the standby with the highest LSN. The
    /// first address is used if there is only one or if no host responds.
    /// </summary>
    public async Task<Upstream> FindAsync(Upstream source, CancellationToken cancellationToken)
    {
        Upstream? bestStandby = null;
        var highestLsn = Lsn.Unknown;
        var urls = WalSource.GetUrls(source).ToList();
        foreach (var url in urls.Count > 1 ? urls : [])
        {
            var host = source with { ConnUrl = url };
            switch (await QueryHostAsync(url, cancellationToken))
            {
                case { InRecovery: false }:
                    return host;
                case { Position: var hostLsn } when bestStandby is null || hostLsn > highestLsn:
                    bestStandby = host;
                    highestLsn = hostLsn;
                    break;
            }
        }

        return bestStandby ?? source with { ConnUrl = urls.FirstOrDefault(source.ConnUrl) };
    }

    /// <summary>
    /// Returns whether the host is in recovery and, for a standby, its LSN. Returns null if the host cannot be queried.
    /// </summary>
    private async Task<(bool InRecovery, Lsn Position)?> QueryHostAsync(string url, CancellationToken cancellationToken)
    {
        if (!UpstreamAddress.TryParse(url, out var address))
        {
            return null;
        }

        try
        {
            await using var session = await context.ConnectAsync(address, Timeout, cancellationToken);
            var row = (await session.QueryAsync(PostgresQueries.LeaderFacts))[0];
            return (row[1] is true, Lsn.TryParse((string?)row[3], out var position) ? position : Lsn.Unknown);
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            return null;
        }
    }
}
