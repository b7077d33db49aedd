using HaAgent.Model.Diagnosis;
using HaAgent.Platform.Network;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Server.Monitoring;
using Npgsql;

namespace HaAgent.Features.Health.Server;

/// <summary>The queries of the local server for a diagnosis or a dry run. They change nothing.</summary>
/// <remarks>Each member of this class may block on the disk, so the caller must use a thread of its own.</remarks>
internal sealed class ServerQueries(ServerClient context)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);

    /// <summary>Reads the local server's parameters. Throws if the server cannot be queried.</summary>
    public async Task<ComparedParameters> ReadParametersAsync()
    {
        // Another server may be listening on the port.
        if (!context.Readings.Latest.IsRunning)
        {
            throw new InvalidOperationException("PostgreSQL is not running");
        }

        await using var session = await context.ConnectAsync(Timeout, CancellationToken.None);
        return await ParameterQuery.ReadParametersAsync(session, context.Configuration);
    }

    /// <summary>Describes the queries that block WAL replay, or else why the server could not be queried.</summary>
    public async Task<string[]> FindReplayBlockersAsync()
    {
        try
        {
            await using var session = await context.ConnectAsync(Timeout, CancellationToken.None);
            return [.. (await session.QueryAsync(PostgresQueries.ReplayBlockers)).Select(row => $"{row[0]}")];
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            return [$"unknown, because pg_stat_activity could not be read: {SqlErrors.Describe(e)}"];
        }
    }

    /// <inheritdoc cref="UnloggedTableSearch"/>
    public Task<UnloggedTables> FindUnloggedTablesAsync() => new UnloggedTableSearch(context).RunAsync();

    /// <summary>Returns the physical replication clients other than base backups; null if the query fails.</summary>
    public async Task<ConnectedStandby[]?> FindStandbysAsync()
    {
        // Only a logical WAL sender is connected to a database.
        const string Query = """
            SELECT r.application_name, coalesce(host(r.client_addr), 'localhost')
              FROM pg_stat_replication r JOIN pg_stat_activity a USING (pid)
             WHERE a.datid IS NULL AND r.state IN ('catchup', 'streaming') AND r.application_name <> 'pg_basebackup'
            """;
        try
        {
            await using var session = await context.ConnectAsync(Timeout, CancellationToken.None);
            return [.. (await session.QueryAsync(Query)).Select(row => new ConnectedStandby($"{row[0]}", $"{row[1]}"))];
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            return null;
        }
    }

    /// <summary>Returns when the certificate that the local server presents expires; null if it has none.</summary>
    public async Task<DateTimeOffset?> GetServedCertificateExpiryAsync()
    {
        var (host, port) = context.Connections.GetLocalEndpoint(pidFile: null, useSocket: false);
        return Uri.CheckHostName(host) == UriHostNameType.Unknown
            ? null
            : await ServerCertificateProbe.GetExpiryAsync(
                new UriBuilder("postgres", host, port).Uri,
                tls: null,
                context.Clock
            );
    }
}
