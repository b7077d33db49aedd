using System.Text;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Wal.Files;
using Npgsql;

namespace HaAgent.Postgres.Replication.Rewind;

/// <summary>
/// Collects the local WAL position and the leader's timeline history. HaAgent.Core decides from these facts whether the
/// local server has diverged from the leader.
/// </summary>
internal sealed class DivergenceInspector(ServerContext context)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    public async Task<DivergenceFacts> CollectFactsAsync(Upstream leader, CancellationToken cancellationToken)
    {
        try
        {
            if (!UpstreamAddress.TryParse(leader.ConnUrl, out var address))
            {
                return new DivergenceFacts { Error = $"the conn_url of {leader.Name} is invalid: '{leader.ConnUrl}'" };
            }

            // Query the leader even if the local position is unknown. The leader's facts are enough to decide whether
            // the local data may be replaced.
            var facts = await ReadLocalPositionAsync(cancellationToken);
            return await AddLeaderFactsAsync(facts, leader, address, cancellationToken);
        }
        catch (Exception e)
            when (e is NpgsqlException or IOException or UnauthorizedAccessException or TimeoutException)
        {
            return new DivergenceFacts { Error = SqlErrors.Describe(e) };
        }
    }

    private async Task<DivergenceFacts> ReadLocalPositionAsync(CancellationToken cancellationToken)
    {
        if (
            context.Postmaster.Process is ServerProcess.Running
            && await QueryRunningServerAsync(cancellationToken) is { } runningFacts
        )
        {
            return runningFacts;
        }

        if (await context.ControlData.ReadFactsAsync(cancellationToken) is not { } control)
        {
            return new DivergenceFacts { Error = "the local control file cannot be read" };
        }

        var minRecoveryEnd = control.MinimumRecoveryEnd;
        return control.State switch
        {
            ControlState.ShutDownInRecovery
            or ControlState.InArchiveRecovery when minRecoveryEnd.Lsn.IsKnown && minRecoveryEnd.Timeline.IsKnown =>
                new DivergenceFacts { Local = minRecoveryEnd, LocalInRecovery = true },

            // The control file of a backup shows the state of the server that was copied, not a crash. The backup
            // will start as a standby, and has to replay at least up to this checkpoint.
            _ when context.HasBackupLabel() => new DivergenceFacts
            {
                Local = control.Checkpoint,
                LocalInRecovery = true,
            },
            ControlState.ShutDownInRecovery or ControlState.InArchiveRecovery or ControlState.ShutDown =>
                new DivergenceFacts { Local = control.Checkpoint, LocalEndOfCheckpoint = control.EndOfCheckpoint },
            _ => new DivergenceFacts
            {
                Local = new WalPosition(
                    Timeline.Max(minRecoveryEnd.Timeline, control.Checkpoint.Timeline),
                    Lsn.Unknown
                ),
                Error =
                    $"the local server was not shut down cleanly (\"{control.State.Describe()}\"): the end of its WAL is unknown",
            },
        };
    }

    /// <summary>
    /// Returns the WAL position of the running local server, or null if the latest probe got no response. In that case
    /// the caller reads the control file instead.
    /// </summary>
    private async Task<DivergenceFacts?> QueryRunningServerAsync(CancellationToken cancellationToken)
    {
        if (context.Readings.Latest.Sql is not SqlReading.Answered)
        {
            return null;
        }

        await using var session = await context.ConnectAsync(Timeout, cancellationToken);
        var row = (await session.QueryAsync(PostgresQueries.LocalPosition))[0];
        var inRecovery = (bool)row[0]!;
        var timeline = await new ReplayTimelineQuery(context.Connections, context.Clock).QueryAsync(
            PostmasterPidFile.TryRead(context.DataDirectory),
            Timeout,
            cancellationToken
        );
        return timeline.IsKnown && Lsn.TryParse((string?)row[1], out var position)
            ? new DivergenceFacts { Local = new(timeline, position), LocalInRecovery = inRecovery }
            : new DivergenceFacts { Error = "the local server did not report its WAL position" };
    }

    private bool IsAwaitingConsistency() =>
        context.Readings.Latest
            is { Sql: SqlReading.Rejecting }
                or { Directory: DataDirectory.Initialized { HasBackupLabel: true } };

    private async Task<DivergenceFacts> AddLeaderFactsAsync(
        DivergenceFacts local,
        Upstream leader,
        UpstreamAddress address,
        CancellationToken cancellationToken
    )
    {
        await using var session = await context.ConnectAsync(address, Timeout, cancellationToken);
        var row = (await session.QueryAsync(PostgresQueries.LeaderFacts))[0];
        if (row[1] is not false)
        {
            return local with { LeaderInRecovery = true, Error = $"{leader.Name} is still in recovery" };
        }

        var leaderIdentifier = (string)row[0]!;
        if (
            context.Readings.Latest.Directory
                is DataDirectory.Initialized { SystemIdentifier: { Length: > 0 } localIdentifier }
            && localIdentifier != leaderIdentifier
        )
        {
            return local with
            {
                LeaderSystemIdentifier = leaderIdentifier,
                Error =
                    $"{leader.Name} belongs to another cluster: its system identifier is {leaderIdentifier}, and the local one is {localIdentifier}",
            };
        }

        var timeline = WalSegment.ParseTimeline((string)row[2]!);
        var facts = local with
        {
            LeaderSystemIdentifier = leaderIdentifier,
            LeaderTimeline = timeline,
            LeaderOldestLsn = await QueryOldestLsnAsync(session),
        };
        if (timeline.Value <= 1)
        {
            return facts;
        }

        if (
            local is { LocalInRecovery: true, Local: var position }
            && position.Timeline == timeline
            && IsAwaitingConsistency()
        )
        {
            // The rewind may have been run by the operator, or by an agent that exited right after it.
            await MinimumRecoveryPoint.MakeReachableAsync(context, session, position.Lsn);
        }

        var history = await session.QueryAsync(
            PostgresQueries.ReadHistoryFile,
            "pg_wal/" + TimelineHistory.GetFileName(timeline)
        );
        facts = facts with { LeaderHistory = TimelineHistory.Parse(Encoding.UTF8.GetString((byte[])history[0][0]!)) };
        return await CompareWalAsync(facts with { KnowsAbandonedTimeline = KnowsAbandonedTimeline(facts) }, session);
    }

    private bool KnowsAbandonedTimeline(DivergenceFacts facts) =>
        Directory
            .EnumerateFiles(Path.Join(context.DataDirectory, "pg_wal"), "0???????.history")
            .Select(path => WalSegment.ParseTimeline(Path.GetFileName(path)))
            .Except(facts.LeaderHistory.Select(line => line.ParentTimeline))
            .Where(timeline => timeline > facts.Local.Timeline && timeline < facts.LeaderTimeline)
            .Any(timeline => TimelineHistory.ReadFile(context.DataDirectory, timeline) is { Lines.IsEmpty: false });

    private static async Task<Lsn> QueryOldestLsnAsync(SqlSession leader)
    {
        try
        {
            return await leader.QueryAsync(PostgresQueries.OldestWalSegment) is [[string name, int size]]
                ? new Lsn(WalSegment.ParseStart(name, size))
                : Lsn.Unknown;
        }
        catch (PostgresException e) when (e.SqlState == PostgresErrorCodes.InsufficientPrivilege)
        {
            return Lsn.Unknown; // The comparison of the timelines does not depend on it.
        }
    }

    private async Task<DivergenceFacts> CompareWalAsync(DivergenceFacts facts, SqlSession session)
    {
        facts = facts with
        {
            IsSameTimeline = await TimelineComparer.IsSameTimelineAsync(
                context.DataDirectory,
                session,
                facts.Local.Timeline,
                facts.LeaderTimeline,
                facts.LeaderHistory,
                facts.Local.Lsn
            ),
        };
        return facts with { IsTimelineSwitchPrepared = await TimelineSwitch.PrepareAsync(context, session, facts) };
    }
}
