using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Wal.Files;

namespace HaAgent.Postgres.Server.Lifecycle;

/// <summary>Reads the last WAL of a stopped primary, and makes a running standby replay such WAL.</summary>
/// <remarks>
/// A standby that cannot stream looks for WAL in <c>pg_wal</c>. See "Standby Server Operation" in the PostgreSQL
/// manual.
/// </remarks>
internal sealed class WalChunkExchange(ServerContext context, ServerMonitor monitor, RecoveryWaker waker)
{
    private static readonly TimeSpan DiskTimeout = TimeSpan.FromSeconds(2);

    /// <summary>A standby that needs longer than this is still replaying earlier WAL, and needs no wake-up.</summary>
    private static readonly TimeSpan ReplayTimeout = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan ReplayPollInterval = TimeSpan.FromMilliseconds(5);

    public async Task<WalChunk?> ReadAsync(WalPosition start, Lsn finalLsn)
    {
        var reading = context.Readings.Latest;
        if (reading.Directory is not DataDirectory.Initialized directory)
        {
            return null;
        }

        try
        {
            return await context.Disk.RunAsync(
                () =>
                    MayWriteWal(reading)
                        ? null
                        : WalChunkFiles.Read(context.DataDirectory, directory.SystemIdentifier, start, finalLsn),
                DiskTimeout
            );
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or TimeoutException)
        {
            PgLog.StepFailed(context.Log, "reading WAL for a standby", e.Message);
            return null;
        }
    }

    public Task<StepResult> AppendAsync(WalChunk chunk, CancellationToken cancellationToken) =>
        StepRunner.RunAsync(context, $"receiving WAL up to {chunk.End}", logOnlyFailure: !chunk.IsLast, async () =>
        {
            await context.Disk.RunAsync(() => Append(chunk), DiskTimeout);
            if (chunk.IsLast)
            {
                // The primary has stopped, but a receiver whose packets are dropped waits for wal_receiver_timeout.
                waker.EndWalReceiver();
                await WakeUntilReplayedAsync(chunk.End, cancellationToken);
            }

            return null;
        });

    /// <summary>After the shutdown checkpoint, only the archiver and the WAL senders can still be running.</summary>
    private bool MayWriteWal(PostgresReading reading) =>
        reading.IsRunning && PgControlFile.Read(context.DataDirectory).State != ControlState.ShutDown;

    private void Append(WalChunk chunk)
    {
        // Check on the disk thread, because a request may have been queued there for a long time.
        var reading = context.Readings.Latest;
        var isStandby = reading.IsRunning && reading.InRecovery == true;
        if (!isStandby || reading.Directory is not DataDirectory.Initialized directory)
        {
            throw new IOException("PostgreSQL is not running as a standby");
        }

        var archivesOnStandby = context.Configuration.ArchiveMode == "always";
        WalChunkFiles.Append(context.DataDirectory, directory.SystemIdentifier, chunk, archivesOnStandby);
    }

    private async Task WakeUntilReplayedAsync(Lsn end, CancellationToken cancellationToken)
    {
        // One signal is not enough: the startup process may consume it while it waits for a connection attempt.
        var deadline = context.Now + ReplayTimeout;
        do
        {
            waker.WakeStartupProcess();
            await Task.Delay(ReplayPollInterval, context.Clock, cancellationToken);
        } while (
            context.Now < deadline
            && (await monitor.ProbeAsync(context.Now + DiskTimeout, cancellationToken)).Sql is SqlReading.Answered sql
            && sql.Position < end
        );
    }
}
