using System.Globalization;
using System.IO.Enumeration;
using HaAgent.Core.Model;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Rejoin;

/// <summary>While a data directory is being filled: tells how much is there, in the log and for whoever asks the agent. Ends a copy that hangs.</summary>
/// <param name="every">How often it looks.</param>
/// <param name="patience">A copy hangs when for so long its size has not changed and its programs have used no processor time.</param>
internal sealed class CopyProgress(ServerContext context, TimeSpan every, TimeSpan patience)
{
    private static readonly TimeSpan SayEvery = TimeSpan.FromMinutes(1);

    private static readonly EnumerationOptions Everywhere = new()
    {
        RecurseSubdirectories = true,
        AttributesToSkip = FileAttributes.ReparsePoint,
    };

    /// <remarks>A base backup may wait for two spread checkpoints before its first byte, and some clusters give each of them an hour.</remarks>
    public CopyProgress(ServerContext context)
        : this(context, TimeSpan.FromSeconds(30), TimeSpan.FromHours(3)) { }

    /// <param name="overOldFiles">The files of an older copy are there, so the size does not tell how far this one is.</param>
    /// <returns>What failed; null when done.</returns>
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
            return await copy(enough.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (enough.IsCancellationRequested && !stop.IsCancellationRequested)
        {
            return string.Create(
                CultureInfo.InvariantCulture,
                $"the program was ended, because it has done nothing for {patience.TotalMinutes:0} minutes"
            );
        }
        finally
        {
            timer.Dispose();
            await watching.ConfigureAwait(false);
            context.Board.Post(before => before with { Copied = null });
        }
    }

    private async Task WatchAsync(PeriodicTimer timer, bool overOldFiles, CancellationTokenSource enough)
    {
        var (saidAt, workedAt) = (context.Now, context.Now);
        (ByteCount? Size, long Ticks) work = default;
        while (await timer.WaitForNextTickAsync(CancellationToken.None).ConfigureAwait(false))
        {
            var found = (Size(), OrphanedTools.ProcessorTicks(context.DataDirectory));
            (work, workedAt) = (found, found == work ? workedAt : context.Now);
            var (copied, idle) = (overOldFiles ? null : work.Size, context.Now - workedAt);
            if (idle >= patience)
            {
                await enough.CancelAsync().ConfigureAwait(false);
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

    /// <returns>Without tablespaces; null: the directory is not there yet, or was being changed.</returns>
    private ByteCount? Size()
    {
        try
        {
            return new(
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
