using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Ports;

namespace HaAgent.Runtime.Effects;

/// <summary>Implements <see cref="JobSpec.SendWal"/>.</summary>
/// <remarks>
/// A successful transfer does not qualify a standby as a candidate. Only the position that the standby reports in a
/// later poll does, because that position shows that PostgreSQL has accepted the WAL.
/// </remarks>
internal sealed class WalTransfer(IServerWal postgres, IPeers peers, TimeProvider clock)
{
    /// <summary>A transfer has stalled if one chunk takes longer than this.</summary>
    private static readonly TimeSpan ChunkTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Sends the WAL to all recipients in parallel. The job fails if any transfer fails.</summary>
    public async Task<JobResult> RunAsync(JobSpec.SendWal job, CancellationToken cancellationToken)
    {
        var errors = await Task.WhenAll(
            job.Recipients.Select(recipient => SendAsync(job, recipient, cancellationToken))
        );
        var detail = string.Join("; ", errors.OfType<ErrorMessage>());
        return detail.Length == 0 ? new JobResult.Done() : new JobResult.Failed(detail);
    }

    /// <returns>An error message, or null on success.</returns>
    private async Task<ErrorMessage?> SendAsync(
        JobSpec.SendWal job,
        WalRecipient recipient,
        CancellationToken cancellationToken
    )
    {
        for (var position = recipient.Position; position < job.Final.Lsn; )
        {
            var start = new WalPosition(job.Final.Timeline, position);
            if (await postgres.ReadWalAsync(start, job.Final.Lsn, cancellationToken) is not { } chunk)
            {
                return $"the local WAL at {position} cannot be read";
            }

            var now = Instant.Now(clock);
            var remaining = Instant.Min(job.Deadline, now + ChunkTimeout) - now;
            if (remaining <= TimeSpan.Zero)
            {
                return $"the transfer to {recipient.Address.Name} timed out at {position}";
            }

            if (await peers.SendWalAsync(recipient.Address, recipient.PublicKey, chunk, remaining) is { } error)
            {
                return $"{recipient.Address.Name} did not accept the WAL at {position}: {error}";
            }

            position = chunk.End;
        }

        return null;
    }
}
