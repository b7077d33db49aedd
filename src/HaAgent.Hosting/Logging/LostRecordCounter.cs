using System.Collections.Immutable;

namespace HaAgent.Hosting.Logging;

/// <summary>Counts the records that are missing from the log because the queue was full or a write failed.</summary>
internal sealed class LostRecordCounter
{
    private ImmutableList<LogPipeline> _pipelines = [];
    private long _lostCount;
    private long _reportedCount;

    /// <summary>The total since the agent started.</summary>
    public long Count => Interlocked.Read(ref _lostCount) + _pipelines.Sum(pipeline => pipeline.DroppedCount);

    public long UnreportedCount => Count - Interlocked.Read(ref _reportedCount);

    public void Register(LogPipeline pipeline) =>
        ImmutableInterlocked.Update(ref _pipelines, (all, one) => all.Add(one), pipeline);

    /// <summary>Stops tracking a closed pipeline, and adds the records that it dropped to the total.</summary>
    public void Unregister(LogPipeline pipeline)
    {
        Interlocked.Add(ref _lostCount, pipeline.DroppedCount);
        ImmutableInterlocked.Update(ref _pipelines, (all, one) => all.Remove(one), pipeline);
    }

    public void CountWriteFailure() => Interlocked.Increment(ref _lostCount);

    public void MarkReported(long count) => Interlocked.Add(ref _reportedCount, count);
}
