using System.Net.Sockets;
using HaAgent.Model.Formats;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Libpq;
using HaAgent.Postgres.Processes;
using HaAgent.Postgres.Runtime;
using HaAgent.Postgres.Sql;
using HaAgent.Postgres.Wal;
using Npgsql;

namespace HaAgent.Postgres.StandbyClusters;

/// <summary>
/// Collects the facts that show whether promoting a standby cluster would lose data: the local WAL position, and the
/// WAL position of each host of the source cluster. Runs on the standby leader, which replicates from that cluster.
/// </summary>
internal sealed class SourceSurveyor(ServerContext context, ServerMonitor monitor)
{
    /// <summary>
    /// How many bytes at the end of the WAL are examined. This is more than a checkpoint record plus a page header.
    /// </summary>
    private const ulong TailLength = 256;
    private const ulong PageSize = 8192;

    private const string PositionQuery = """
        SELECT (SELECT system_identifier::text FROM pg_control_system()),
               r.in_recovery,
               CASE WHEN r.in_recovery THEN GREATEST(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())
                    ELSE pg_current_wal_flush_lsn() END::text
          FROM (SELECT pg_is_in_recovery() AS in_recovery) r
        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    public async Task<SourceSurvey> SurveyAsync(Upstream source, CancellationToken cancellationToken)
    {
        var queries = WalSource
            .GetUrls(source)
            .Select(url => QueryAsync(WithSingleHost(source, url), cancellationToken));
        var hosts = await Task.WhenAll(queries);
        var local = await monitor.ProbeAsync(context.Now + Timeout, cancellationToken);
        var received = (local.Sql as SqlReading.Answered)?.Position ?? Lsn.Unknown;
        var endsWithShutdown = received.IsKnown && await EndsWithShutdownAsync(received, cancellationToken);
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
            await using var session = await SqlSession.OpenAsync(
                context.Connections.CreateRewindSource(address),
                context.Clock,
                Timeout,
                cancellationToken
            );
            var rows = await session.QueryAsync(PositionQuery);
            return CreateSourceHost(host, (string?)rows[0][0], rows[0][1] is true, (string?)rows[0][2]);
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException or SocketException or IOException)
        {
            var error = e is NpgsqlException sql ? SqlErrors.Describe(sql) : e.Message;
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
    private async Task<bool> EndsWithShutdownAsync(Lsn end, CancellationToken cancellationToken)
    {
        var directory = Path.Combine(context.DataDirectory, "pg_wal");
        Timeline timeline;
        try
        {
            timeline = WalSegment.List(directory).LastOrDefault()?.Timeline ?? Timeline.Unknown;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }

        // With archiving on, the shutdown checkpoint is the first record of its segment, and the tail starts in the
        // padding of the previous segment. So if pg_waldump finds no record from there, retry from the start of the
        // last page.
        var tail = end.Value - TailLength;
        var page = (end.Value - 1) / PageSize * PageSize;
        ulong[] starts = page > tail ? [tail, page] : [tail];
        foreach (var start in starts)
        {
            var command = new Command(
                context.Configuration.GetToolPath("pg_waldump"),
                [$"--path={directory}", $"--timeline={timeline}", $"--start={new Lsn(start)}", $"--end={end}"]
            );
            var result = await context.Runner.RunAsync(command, Timeout, cancellationToken);
            if (WalDump.Parse(result.Output, result.Error).Records is [.., var last])
            {
                // pg_waldump would not show a truncated record after the checkpoint, so also check that the checkpoint
                // record reaches the end of the WAL.
                return result.Succeeded && last.IsShutdownCheckpoint && IsLastRecord(last, end);
            }
        }

        return false;
    }

    /// <summary>Whether nothing follows the record.</summary>
    private static bool IsLastRecord(WalRecord record, Lsn end)
    {
        var crossesPage = record.Position.Value / PageSize != (end.Value - 1) / PageSize;
        var headerSize = crossesPage ? (ulong)WalPage.LongHeaderSize : 0;
        return end.Value - record.Position.Value <= WalPage.Align(record.Length) + headerSize;
    }
}
