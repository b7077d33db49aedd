using System.Globalization;
using System.IO.Enumeration;
using HaAgent.Core.Model;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Rejoin;

/// <summary>
/// Reports progress in the log and in the server reading while a data directory is being filled, and aborts a copy that
/// has stalled.
/// </summary>
/// <param name="every">How often progress is measured.</param>
/// <param name="patience">
/// The copy is aborted if neither the directory size nor the CPU time of its processes changes for this long.
/// </param>
internal sealed class CopyProgress(ServerContext context, TimeSpan every, TimeSpan patience)
{
    private static readonly TimeSpan SayEvery = TimeSpan.FromMinutes(1);

    private static readonly EnumerationOptions Everywhere = new()
    {
        RecurseSubdirectories = true,
        AttributesToSkip = FileAttributes.ReparsePoint,
    };

    /// <remarks>
    /// The stall timeout is long because a base backup may wait for two spread checkpoints before it writes anything,
    /// and each can take an hour.
    /// </remarks>
    public CopyProgress(ServerContext context)
        : this(context, TimeSpan.FromSeconds(30), TimeSpan.FromHours(3)) { }

    /// <summary>Runs <paramref name="copy"/> and monitors it.</summary>
    /// <param name="overOldFiles">
    /// Whether files of an older copy exist, so that the directory size does not indicate progress.
    /// </param>
    /// <returns>An error message, or null on success.</returns>
    public async Task<string?> DuringAsync(
        Func<CancellationToken, Task<string?>> copy,
        bool overOldFiles,
        CancellationToken stop
    )
    {
        using var timer = new PeriodicTimer(every, context.Clock);
        using var enough = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var watching = WatchAsync(timer, overOldFiles, enough);
        try
        {
            return await copy(enough.Token);
        }
        catch (OperationCanceledException) when (enough.IsCancellationRequested && !stop.IsCancellationRequested)
        {
            return string.Create(
                CultureInfo.InvariantCulture,
                $"the command was killed, because it made no progress for {patience.TotalMinutes:0} minutes"
            );
        }
        finally
        {
            timer.Dispose();
            await watching;
            context.Board.Post(before => before with { Copied = null });
        }
    }

    private async Task WatchAsync(PeriodicTimer timer, bool overOldFiles, CancellationTokenSource enough)
    {
        var (saidAt, workedAt) = (context.Now, context.Now);
        (ByteCount? Bytes, long Ticks) work = default;
        while (await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            var found = (Size(), OrphanedTools.ProcessorTicks(context.DataDirectory));
            (work, workedAt) = (found, found == work ? workedAt : context.Now);
            var (copied, idle) = (overOldFiles ? null : work.Bytes, context.Now - workedAt);
            if (idle >= patience)
            {
                await enough.CancelAsync();
                return;
            }

            context.Board.Post(before => before with { Copied = copied ?? before.Copied });
            if (context.Now - saidAt >= SayEvery)
            {
                saidAt = context.Now;
                Say(copied, idle);
            }
        }
    }

    private void Say(ByteCount? copied, TimeSpan idle)
    {
        if (idle >= 2 * SayEvery)
        {
            PgLog.CopyStandsStill(
                context.Log,
                context.DataDirectory,
                (int)idle.TotalMinutes,
                (int)patience.TotalMinutes
            );
        }
        else if (copied is { } size)
        {
            PgLog.Copied(context.Log, size.Value / 1_000_000, context.DataDirectory);
        }
    }

    /// <returns>The size without tablespaces, or null if the directory is missing or changed during the scan.</returns>
    private ByteCount? Size()
    {
        try
        {
            return new ByteCount(
                new FileSystemEnumerable<long>(
                    context.DataDirectory,
                    (ref FileSystemEntry file) => file.Length,
                    Everywhere
                )
                {
                    ShouldIncludePredicate = (ref FileSystemEntry entry) => !entry.IsDirectory,
                }.Sum()
            );
        }
        catch (IOException)
        {
            return null;
        }
    }
}
