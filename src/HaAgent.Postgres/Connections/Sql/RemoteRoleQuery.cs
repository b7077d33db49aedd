using System.Net.Sockets;
using HaAgent.Model.Values;
using HaAgent.Postgres.Connections.Libpq;
using Npgsql;

namespace HaAgent.Postgres.Connections.Sql;

/// <summary>Asks the server of another member whether it is in recovery.</summary>
/// <remarks>
/// The query uses a physical replication connection. That is the only kind which <c>pg_hba.conf</c> must allow between
/// members, and it needs neither a database nor one of the <c>max_connections</c>.
/// </remarks>
internal sealed class RemoteRoleQuery(PostgresConnections connections, TimeProvider clock)
{
    public async Task<RemoteServerState> RunAsync(string connUrl, string? systemIdentifier, TimeSpan timeout)
    {
        if (!UpstreamAddress.TryParse(connUrl, out var address))
        {
            return RemoteServerState.Unreachable;
        }

        try
        {
            var source = connections.CreateReplicationSource(address);
            await using var session = await SqlSession.OpenAsync(source, clock, timeout, CancellationToken.None);
            var identity = await session.QueryAsync(PostgresQueries.IdentifySystem);
            return identity[0][0] as string == systemIdentifier
                ? await ReadRoleAsync(session)
                : RemoteServerState.Rejected;
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException or SocketException or IOException)
        {
            return ClassifyError(e);
        }
    }

    /// <summary>Returns what a failed connection or query shows about the server.</summary>
    public static RemoteServerState ClassifyError(Exception error) =>
        error switch
        {
            { InnerException: SocketException { SocketErrorCode: SocketError.ConnectionRefused } } =>
                RemoteServerState.Stopped,
            SocketException or TimeoutException => RemoteServerState.Unreachable,
            { InnerException: SocketException or TimeoutException or IOException } => RemoteServerState.Unreachable,
            _ => RemoteServerState.Rejected,
        };

    private static async Task<RemoteServerState> ReadRoleAsync(SqlSession session)
    {
        // PostgreSQL 13 lacks in_hot_standby. There, only recovery makes a transaction read-only against the default.
        var isInRecovery = session.ReportedParameters.TryGetValue("in_hot_standby", out var value)
            ? value == "on"
            : await IsOnAsync(session, "transaction_read_only")
                && !await IsOnAsync(session, "default_transaction_read_only");
        return isInRecovery ? RemoteServerState.Standby : RemoteServerState.Primary;
    }

    private static async Task<bool> IsOnAsync(SqlSession session, string parameter) =>
        (await session.QueryAsync($"SHOW {parameter}"))[0][0] is "on";
}
