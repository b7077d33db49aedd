using System.Collections.Immutable;

namespace HaAgent.Logging;

/// <summary>Counts the records that are missing from the log because the queue was full or a write failed.</summary>
internal sealed class LostRecords
{
    private ImmutableList<LogPipeline> _queues = [];
    private long _refused;
    private long _told;

    /// <summary>The total since the agent started.</summary>
    public long Count => Interlocked.Read(ref _refused) + _queues.Sum(queue => queue.Dropped);

    public long Untold => Count - Interlocked.Read(ref _told);

    public void Watch(LogPipeline queue) => ImmutableInterlocked.Update(ref _queues, (all, one) => all.Add(one), queue);

    /// <summary>Adds the final count of a closed pipeline to the total.</summary>
    public void Ended(LogPipeline queue)
    {
        Interlocked.Add(ref _refused, queue.Dropped);
        ImmutableInterlocked.Update(ref _queues, (all, one) => all.Remove(one), queue);
    }

    public void Refused() => Interlocked.Increment(ref _refused);

    public void Told(long count) => Interlocked.Add(ref _told, count);
}
