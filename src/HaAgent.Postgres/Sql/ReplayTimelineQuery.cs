using HaAgent.Core.Model;
using HaAgent.Postgres.Control;
using Npgsql.Replication;

namespace HaAgent.Postgres.Sql;

/// <summary>Queries the timeline that the local server is replaying or writing.</summary>
/// <remarks>
/// The class uses IDENTIFY_SYSTEM, which requires a replication connection. No SQL function reports the timeline that a
/// standby is replaying, and the control file is updated only at restartpoints.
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
        using var deadline = new CancellationTokenSource(timeout, clock);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, deadline.Token);
        try
        {
            await using var connection = new PhysicalReplicationConnection(
                connections.BuildLocalReplicationString(pidFile)
            );
            await connection.Open(linked.Token);
            return new Timeline((await connection.IdentifySystem(linked.Token)).Timeline);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new TimeoutException("the local server did not respond to IDENTIFY_SYSTEM in time");
        }
    }
}
