using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Core.Effects;

/// <summary>Waits until a standby leader has received all WAL of its source cluster, before it is promoted.</summary>
internal sealed class LastRecords(IPostgresServer postgres, TimeProvider clock)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Standstill = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan ProbeLimit = TimeSpan.FromSeconds(1);

    /// <summary>Receives the remaining WAL.</summary>
    /// <returns>
    /// Success only if no commit of the source can be missing; otherwise a failure that describes the risk.
    /// </returns>
    public async Task<JobResult> ReceiveAsync(Upstream source, CancellationToken cancelled)
    {
        var deadline = Instant.Now(clock) + Patience;
        var survey = await postgres.SurveySourceAsync(source, cancelled);
        while (MayClearUp(survey) && Instant.Now(clock) < deadline)
        {
            await Task.Delay(Pause, clock, cancelled);
            survey = await postgres.SurveySourceAsync(source, cancelled);
        }

        // Catch up only once: a standby of a primary that still writes would be ahead again each time.
        if (!IsWritable(survey) && SourceLoss.Ahead(survey) is { } ahead)
        {
            var received = await CatchUpAsync(ahead.Address, ahead.Position, cancelled);
            survey =
                received >= ahead.Position
                    ? await postgres.SurveySourceAsync(source, cancelled)
                    : survey with
                    {
                        Received = received,
                    };
        }

        return SourceLoss.Describe(survey) is { } loss
            ? new JobResult.Failed($"commits may be lost: {loss}")
            : new JobResult.Done();
    }

    /// <summary>
    /// Whether another survey may give a better result. A host that did not respond may be restarting as a standby.
    /// </summary>
    private static bool MayClearUp(SourceSurvey survey)
    {
        if (IsWritable(survey) || SourceLoss.Describe(survey) is null)
        {
            return false;
        }

        var lacksAnswer = survey.Hosts.Any(host => host.State != SourceHostState.Standby);
        return !survey.Received.IsKnown || (lacksAnswer && SourceLoss.Ahead(survey) is null);
    }

    private static bool IsWritable(SourceSurvey survey) =>
        SourceLoss.First(survey, SourceHostState.Primary) is not null;

    /// <summary>Waits until the local server has received WAL up to <paramref name="goal"/>.</summary>
    /// <returns>The received LSN, which is before the goal if the transfer stalled for 10 s.</returns>
    private async Task<Lsn> CatchUpAsync(Upstream source, Lsn goal, CancellationToken cancelled)
    {
        var (received, receivedAt) = (Lsn.Unknown, Instant.Now(clock));
        var (replayed, replayedAt) = (received, receivedAt);
        var isRedirected = false;
        while (true)
        {
            var reading = await postgres.ProbeAsync(Instant.Now(clock) + ProbeLimit, cancelled);
            var now = Instant.Now(clock);
            if (reading.Sql is SqlReading.Answered sql)
            {
                (received, receivedAt) = sql.Position > received ? (sql.Position, now) : (received, receivedAt);
                (replayed, replayedAt) = sql.Replayed > replayed ? (sql.Replayed, now) : (replayed, replayedAt);
            }

            if (received >= goal)
            {
                return received;
            }

            // PostgreSQL reconnects only after it has replayed its local WAL, so replay counts as progress too.
            if (now - receivedAt >= Patience && now - replayedAt >= Patience)
            {
                return received;
            }

            if (!isRedirected && now - receivedAt >= Standstill)
            {
                isRedirected = await RedirectAsync(source, cancelled);
            }

            await Task.Delay(Pause, clock, cancelled);
        }
    }

    /// <summary>
    /// Points the standby at one host, without a slot. The normal settings may block the transfer, because they require
    /// a writable host or a slot, or delay replay.
    /// </summary>
    private async Task<bool> RedirectAsync(Upstream source, CancellationToken cancelled)
    {
        var withoutSlot = source with { Remote = source.Remote is { } remote ? remote with { Slot = null } : null };
        return (await postgres.ApplyAsync(new ApplyPlan(IsPrimary: false, withoutSlot, Force: true), cancelled)).Done;
    }
}
