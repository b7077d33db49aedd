using System.Globalization;
using HaAgent.Model.Values;
using HaAgent.Postgres.Server.Control;

namespace HaAgent.Postgres.Connections.Sql;

/// <summary>Queries the timeline that the local server is replaying or writing.</summary>
/// <remarks>
/// No SQL function reports the timeline that a standby is replaying, and the control file is updated only at
/// restartpoints, so the class uses IDENTIFY_SYSTEM. It connects as the superuser with <c>replication=database</c>.
/// Such a connection matches the ordinary lines of <c>pg_hba.conf</c>, and needs no <c>replication</c> line.
/// </remarks>
internal sealed class ReplayTimelineQuery(PostgresConnections connections, TimeProvider clock)
{
    /// <summary>Returns the timeline that IDENTIFY_SYSTEM reports.</summary>
    /// <param name="pidFile">The PID file, which contains the server's address.</param>
    /// <exception cref="TimeoutException">The server did not respond in time.</exception>
    /// <exception cref="Npgsql.NpgsqlException">The server rejected the request, or the connection broke.</exception>
    public async Task<Timeline> QueryAsync(
        PostmasterPidFile? pidFile,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var source = connections.GetProbeWalSenderSource(
            pidFile,
            PostgresConnections.ApplicationName,
            statementTimeoutMs: 0
        );
        await using var session = await SqlSession.OpenAsync(source, clock, timeout, cancellationToken);
        var rows = await session.QueryAsync(PostgresQueries.IdentifySystem);

        // The column is an int4 before PostgreSQL 16, and an int8 since.
        return new Timeline(Convert.ToUInt32(rows[0][1], CultureInfo.InvariantCulture));
    }
}
