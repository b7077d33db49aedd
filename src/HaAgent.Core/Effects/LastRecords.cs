using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Core.Effects;

/// <summary>Waits until the local standby has all WAL of another cluster, which had the primary until a moment ago.</summary>
internal sealed class LastRecords(IPostgresServer postgres, TimeProvider clock)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Standstill = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan ProbeLimit = TimeSpan.FromSeconds(1);

    /// <returns>Done only if no commit of the source can be missing. Otherwise failed, with what is known.</returns>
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

    /// <summary>A server that gave no answer may be restarting as a standby.</summary>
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

    /// <returns>The position received. It is before <paramref name="goal"/> if the transfer stalled for 10 s.</returns>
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

            // PostgreSQL connects again only when it has replayed what it has. So replay is progress too.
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

    /// <summary>The settings of the standby cluster may be in the way now: they ask for a writable host and for a slot on it, or they delay the replay.</summary>
    private async Task<bool> RedirectAsync(Upstream source, CancellationToken cancelled)
    {
        var withoutSlot = source with { Remote = source.Remote is { } remote ? remote with { Slot = null } : null };
        return (await postgres.ApplyAsync(new(IsPrimary: false, withoutSlot, Force: true), cancelled)).Done;
    }
}
