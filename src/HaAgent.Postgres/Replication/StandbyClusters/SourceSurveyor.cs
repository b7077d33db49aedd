using System.Net.Sockets;
using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.Processes;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Wal.Files;
using Npgsql;

namespace HaAgent.Postgres.Replication.StandbyClusters;

/// <summary>
/// Collects the facts that show whether promoting a standby cluster would lose data: the local WAL position, and the
/// WAL position of each host of the source cluster. Runs on the standby leader, which replicates from that cluster.
/// </summary>
internal sealed class SourceSurveyor(ServerClient context, ServerMonitor monitor)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    public async Task<SourceSurvey> SurveyAsync(Upstream source, CancellationToken cancellationToken)
    {
        var queries = WalSource
            .GetUrls(source)
            .Select(url => QueryAsync(WithSingleHost(source, url), cancellationToken));
        var hosts = await Task.WhenAll(queries);
        var local = await monitor.ProbeAsync(context.Now + Timeout, cancellationToken);
        var received = (local.Sql as SqlReading.Answered)?.Position ?? Lsn.Unknown;
        var endsWithShutdown =
            received.IsKnown
            && await TaskWait.TryReadAsync(() => EndsWithShutdown(received), Timeout, cancellationToken);
        return new SourceSurvey([.. hosts], received, endsWithShutdown);
    }

    private static Upstream WithSingleHost(Upstream source, string url) =>
        source.Remote is null ? source : source with { Name = new(url["postgres://".Length..]), ConnUrl = url };

    private async Task<SourceHost> QueryAsync(Upstream host, CancellationToken cancellationToken)
    {
        if (!UpstreamAddress.TryParse(host.ConnUrl, out var address))
        {
            return new SourceHost(host, RemoteServerState.Rejected, Error: "its address is invalid");
        }

        try
        {
            await using var session = await context.ConnectAsync(address, Timeout, cancellationToken);
            var rows = await session.QueryAsync(PostgresQueries.LeaderFacts);
            return CreateSourceHost(host, (string?)rows[0][0], rows[0][1] is true, (string?)rows[0][3]);
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException or SocketException or IOException)
        {
            var error = SqlErrors.Describe(e);
            PgLog.StepFailed(context.Log, "querying the source cluster", error);
            return new SourceHost(host, RemoteRoleQuery.ClassifyError(e), Error: FailureCause.Classify(error));
        }
    }

    private SourceHost CreateSourceHost(Upstream host, string? systemIdentifier, bool inRecovery, string? position)
    {
        if (systemIdentifier != (context.Readings.Latest.Directory as DataDirectory.Initialized)?.SystemIdentifier)
        {
            return new SourceHost(
                host,
                RemoteServerState.Rejected,
                Error: $"it has another system identifier, {systemIdentifier}"
            );
        }

        var state = inRecovery ? RemoteServerState.Standby : RemoteServerState.Primary;
        return Lsn.TryParse(position, out var lsn)
            ? new SourceHost(host, state, lsn)
            : new SourceHost(host, RemoteServerState.Rejected, Error: "it reported no WAL position");
    }

    /// <summary>
    /// Whether the received WAL ends with a shutdown checkpoint. Reads the WAL itself, because a standby updates its
    /// control file only at restartpoints.
    /// </summary>
    private bool EndsWithShutdown(Lsn end)
    {
        var systemIdentifier = PgControlFile.Read(context.DataDirectory).SystemIdentifier;
        var wal = WalRecordReader.Open(Path.Combine(context.DataDirectory, "pg_wal"), systemIdentifier);

        // If the checkpoint ends earlier, an incomplete record follows it.
        return wal?.FindLast(end) is { IsShutdownCheckpoint: true } last && last.End == end;
    }
}
