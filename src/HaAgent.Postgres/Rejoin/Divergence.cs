using System.Globalization;
using System.Text;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Sql;
using Npgsql;

namespace HaAgent.Postgres.Rejoin;

/// <summary>
/// Collects the local WAL position and the leader's timeline history. The core decides from these facts whether the
/// server has diverged.
/// </summary>
internal sealed class Divergence(ServerContext context)
{
    private static readonly TimeSpan Within = TimeSpan.FromSeconds(10);

    public async Task<DivergenceFacts> CompareAsync(Upstream leader, CancellationToken stop)
    {
        try
        {
            if (!UpstreamAddress.TryParse(leader.ConnUrl, out var address))
            {
                return new DivergenceFacts { Unknown = $"the conn_url of {leader.Name} is '{leader.ConnUrl}'" };
            }

            // Query the leader even if the local position is unknown. Its facts are sufficient to replace the local
            // data.
            var facts = await LocalAsync(stop);
            return await WithLeaderAsync(facts, leader, address, stop);
        }
        catch (NpgsqlException e)
        {
            return new DivergenceFacts { Unknown = SqlErrors.Describe(e) };
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or TimeoutException)
        {
            return new DivergenceFacts { Unknown = e.Message };
        }
    }

    private async Task<DivergenceFacts> LocalAsync(CancellationToken stop)
    {
        if (context.Postmaster.Process is ServerProcess.Running && await RunningAsync(stop) is { } running)
        {
            return running;
        }

        if (await context.ControlData.FactsAsync(stop) is not { } control)
        {
            return new DivergenceFacts { Unknown = "the local control file cannot be read" };
        }

        var minimum = control.MinimumRecoveryEnd;
        return control.State switch
        {
            ControlState.ShutDownInRecovery
            or ControlState.InArchiveRecovery when minimum.Lsn.IsKnown && minimum.Timeline.IsKnown =>
                new DivergenceFacts { Local = minimum, LocalInRecovery = true },
            ControlState.ShutDownInRecovery or ControlState.InArchiveRecovery or ControlState.ShutDown =>
                new DivergenceFacts { Local = control.Checkpoint, LocalEndOfCheckpoint = control.EndOfCheckpoint },
            _ => new DivergenceFacts
            {
                Local = new WalPosition(Timeline.Max(minimum.Timeline, control.Checkpoint.Timeline), Lsn.Unknown),
                Unknown =
                    $"the local server was not shut down cleanly ({control.State}): the end of its WAL is unknown",
            },
        };
    }

    /// <summary>
    /// Returns null if the server does not accept connections. The caller then uses the control file.
    /// </summary>
    private async Task<DivergenceFacts?> RunningAsync(CancellationToken stop)
    {
        if (context.Board.Latest.Sql is not SqlReading.Answered)
        {
            return null;
        }

        await using var session = await context.ConnectAsync(Within, stop);
        var row = (await session.QueryAsync(PostgresQueries.LocalPosition))[0];
        var inRecovery = (bool)row[0]!;
        var timeline = await new ReplayTimeline(context.Connections, context.Clock).AskAsync(
            PostmasterPidFile.TryRead(context.DataDirectory),
            Within,
            stop
        );
        return timeline.IsKnown && Lsn.TryParse((string?)row[1], out var position)
            ? new DivergenceFacts { Local = new(timeline, position), LocalInRecovery = inRecovery }
            : new DivergenceFacts { Unknown = "the local server did not report its WAL position" };
    }

    private async Task<DivergenceFacts> WithLeaderAsync(
        DivergenceFacts local,
        Upstream leader,
        UpstreamAddress address,
        CancellationToken stop
    )
    {
        await using var session = await SqlSession.OpenAsync(
            context.Connections.ForRewind(address),
            context.Clock,
            Within,
            stop
        );
        var row = (await session.QueryAsync(PostgresQueries.LeaderFacts))[0];
        if (row[1] is not false)
        {
            return local with { LeaderInRecovery = true, Unknown = $"{leader.Name} is still in recovery" };
        }

        var identifier = (string)row[0]!;
        if (
            context.Board.Latest.Directory is DataDirectory.Initialized { SystemIdentifier: { Length: > 0 } own }
            && own != identifier
        )
        {
            return local with
            {
                LeaderSystemIdentifier = identifier,
                Unknown =
                    $"{leader.Name} belongs to another cluster: its system identifier is {identifier}, and here it is {own}",
            };
        }

        var timeline = new Timeline(
            uint.Parse((string)row[2]!, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture)
        );
        var facts = local with { LeaderSystemIdentifier = identifier, LeaderTimeline = timeline };
        if (timeline.Value <= 1)
        {
            return facts;
        }

        var history = await session.QueryAsync(
            PostgresQueries.ReadHistoryFile,
            "pg_wal/" + TimelineHistory.FileName(timeline)
        );
        facts = facts with { LeaderHistory = TimelineHistory.Parse(Encoding.UTF8.GetString((byte[])history[0][0]!)) };
        return facts with
        {
            IsSameTimeline = await SharedTimeline.IsOneAsync(
                context.DataDirectory,
                session,
                local.Local.Timeline,
                timeline,
                facts.LeaderHistory,
                local.Local.Lsn
            ),
        };
    }
}
