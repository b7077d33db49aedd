using HaAgent.Model.Values;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Server.Monitoring;

namespace HaAgent.Postgres.Replication.Rewind;

/// <summary>Ensures that the leader can send the WAL that a rewound server needs to become consistent.</summary>
/// <remarks>
/// pg_rewind sets the minimum recovery point to the leader's insert LSN, but a leader sends only flushed WAL. The
/// insert LSN can stay ahead of the flush LSN on an idle leader in two ways. Nothing flushes the hint bits and the
/// pruning that a transaction without an ID has logged before it rolled back. And at the start of a WAL page, for
/// example after a segment switch, the insert LSN lies after the page header, where no record ends. One commit record
/// resolves both.
/// </remarks>
internal static class MinimumRecoveryPoint
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Commits an empty transaction on the leader if the leader has not flushed its WAL up to the local minimum
    /// recovery point. A failure is only logged, because the leader's next commit has the same effect.
    /// </summary>
    public static Task MakeReachableAsync(
        ServerStorage context,
        UpstreamAddress leader,
        CancellationToken cancellationToken
    ) => StepRunner.RunAsync(context, "flushing the leader's WAL", logOnlyFailure: true, async () =>
        {
            if (await context.ControlData.ReadFactsAsync(cancellationToken) is { } control)
            {
                await using var session = await context.ConnectAsync(leader, Timeout, cancellationToken);
                await MakeReachableAsync(context, session, control.MinimumRecoveryEnd.Lsn);
            }

            return null;
        });

    /// <summary>Does the same on an open session, and throws its errors.</summary>
    public static async Task MakeReachableAsync(ServerStorage context, SqlSession leader, Lsn minimumRecoveryPoint)
    {
        if (
            await leader.QueryAsync(PostgresQueries.WriteCommitRecordIfUnflushed, minimumRecoveryPoint.ToString())
            is [_]
        )
        {
            PgLog.LeaderWalFlushed(context.Log, minimumRecoveryPoint);
        }
    }
}
