using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Core.Effects;

/// <summary>Waits until the local standby has all that another server has that was a primary until a moment ago.</summary>
internal sealed class LastRecords(IPostgresServer postgres, TimeProvider clock)
{
    /// <summary>PostgreSQL tries to connect every <c>wal_retrieve_retry_interval</c>, which is 5 s unless somebody has changed it.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan ProbeLimit = TimeSpan.FromSeconds(1);

    /// <returns>Failed: for 10 s nothing has arrived, and the other one has more or does not answer.</returns>
    public async Task<JobResult> ReceiveAsync(Upstream other, CancellationToken cancelled)
    {
        var (last, since) = (Lsn.Unknown, Instant.Now(clock));
        while (true)
        {
            var there = await postgres.CompareAsync(other, cancelled);
            var here = (await postgres.ProbeAsync(Instant.Now(clock) + ProbeLimit, cancelled)).Sql is SqlReading.Answered sql ? sql.Position : Lsn.Unknown;
            if (IsPrimary(there) || (there.StandbyHas.IsKnown && here >= there.StandbyHas))
            {
                return new JobResult.Done();
            }

            var now = Instant.Now(clock);
            if (here > last)
            {
                (last, since) = (here, now);
            }
            else if (now - since >= Patience)
            {
                return new JobResult.Failed(there.StandbyHas.IsKnown
                    ? $"{other.Name} has WAL up to {there.StandbyHas}, and nothing has arrived after {here} for {Patience.TotalSeconds:0} s: commits may be lost"
                    : $"{other.Name} does not say what it has: {there.Unknown}");
            }

            await Task.Delay(Pause, clock, cancelled);
        }
    }

    /// <summary>It still takes writes, so there is no last record. The operator has decided to go on without it.</summary>
    private static bool IsPrimary(DivergenceFacts there) => there is { LeaderInRecovery: false, LeaderSystemIdentifier.Length: > 0 };
}
