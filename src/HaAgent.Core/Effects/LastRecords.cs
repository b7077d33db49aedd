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

    /// <returns>Failed: the other one has not answered for 10 s; or it has more, and nothing has arrived for 10 s.</returns>
    public async Task<JobResult> ReceiveAsync(Upstream other, CancellationToken cancelled)
    {
        var until = Instant.Now(clock) + Patience;
        while (true)
        {
            var there = await postgres.CompareAsync(other, cancelled);
            if (IsPrimary(there))
            {
                return new JobResult.Done();
            }

            // The first answer counts. A standby of a primary that still writes would have more each time.
            if (there.StandbyHas.IsKnown)
            {
                return await CatchUpAsync(there.Asked ?? other, there.StandbyHas, cancelled);
            }

            if (Instant.Now(clock) >= until)
            {
                return new JobResult.Failed($"{other.Name} does not say what it has, so commits may be lost: {there.Unknown}");
            }

            await Task.Delay(Pause, clock, cancelled);
        }
    }

    private async Task<JobResult> CatchUpAsync(Upstream source, Lsn goal, CancellationToken cancelled)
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
                return new JobResult.Done();
            }

            // PostgreSQL connects again only when it has replayed what it has. So replay is progress too.
            if (now - receivedAt >= Patience && now - replayedAt >= Patience)
            {
                return new JobResult.Failed($"{source.Name} has WAL up to {goal}, and nothing has arrived after {received} for {Patience.TotalSeconds:0} s: commits may be lost");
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

    /// <summary>It still takes writes, so there is no last record. The operator has decided to go on without it.</summary>
    private static bool IsPrimary(DivergenceFacts there) => there is { LeaderInRecovery: false, LeaderSystemIdentifier.Length: > 0 };
}
