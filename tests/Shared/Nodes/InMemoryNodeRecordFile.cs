using HaAgent.Model.Server;

namespace HaAgent.Shared.Nodes;

internal sealed class InMemoryNodeRecordFile : INodeRecordFile
{
    public NodeRecord? Saved { get; set; }

    public NodeRecord? Read() => Saved;

    public Task<StepResult> SaveAsync(NodeRecord record, CancellationToken cancellationToken)
    {
        Saved = record;
        return Task.FromResult(StepResult.Ok(TimeSpan.Zero));
    }
}
