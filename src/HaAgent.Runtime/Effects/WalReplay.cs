using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Runtime.Effects;

/// <summary>Implements <see cref="JobSpec.ReplayWal"/>.</summary>
/// <remarks>The job has no timeout. The rules cancel it, and fence a server that makes no progress.</remarks>
internal sealed class WalReplay(IServerReplication postgres, TimeProvider clock)
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>Limits the rate of attempts to remove an obstacle, each of which may fail and be logged.</summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(200);

    private Lsn _replayed;
    private Lsn _wokenAt;
    private Instant _retryAt;

    public async Task<JobResult> RunAsync(Lsn target, CancellationToken cancellationToken)
    {
        while (true)
        {
            var reading = await postgres.ProbeAsync(Instant.Now(clock) + ProbeTimeout, cancellationToken);
            switch (reading.Sql)
            {
                case SqlReading.Answered sql when !sql.InRecovery || sql.HasReplayedTo(target):
                    return new JobResult.Done();
                case SqlReading.Answered { NextRecord.IsValid: false } sql:
                    return new JobResult.Aborted(
                        $"the local WAL is damaged or missing at {sql.Replayed}, so replay cannot reach {target}"
                    );
                case SqlReading.Answered sql:
                    await UnblockIfStalledAsync(sql, cancellationToken);
                    break;
            }

            await Task.Delay(PollInterval, clock, cancellationToken);
        }
    }

    private async Task UnblockIfStalledAsync(SqlReading.Answered sql, CancellationToken cancellationToken)
    {
        var hasAdvanced = sql.Replayed != _replayed;
        _replayed = sql.Replayed;
        if (hasAdvanced || Instant.Now(clock) < _retryAt)
        {
            return;
        }

        _retryAt = Instant.Now(clock) + RetryInterval;
        if (sql.ReplayBlocker is not null)
        {
            await postgres.TerminateReplayBlockersAsync(cancellationToken);
        }

        await postgres.EndReplayDelayAsync(cancellationToken);

        // Repeated signals would make an idle startup process look active, and so hide a stall.
        if (_wokenAt != sql.Replayed)
        {
            _wokenAt = sql.Replayed;
            await postgres.WakeRecoveryAsync(cancellationToken);
        }
    }
}
