using HaAgent.Core.Server;

namespace HaAgent.Core.Tests.Loop;

internal sealed class NodeRecordInMemory : INodeRecordFile
{
    public NodeRecord? Saved { get; set; }

    public NodeRecord? Read() => Saved;

    public Task<StepResult> SaveAsync(NodeRecord record, CancellationToken stop)
    {
        Saved = record;
        return Task.FromResult(StepResult.Ok(TimeSpan.Zero));
    }
}
