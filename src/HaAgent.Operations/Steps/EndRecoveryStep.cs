using HaAgent.Model.Operations;
using HaAgent.Operations.Execution;

namespace HaAgent.Operations.Steps;

/// <summary>Promotes the restored server to a timeline that the old data has not used.</summary>
internal sealed class EndRecoveryStep : ConvertStep
{
    public override string Describe(string member) => $"end the recovery on {member}";

    internal override async Task CheckEvidenceAsync(StepContext step)
    {
        await step.WaitUntilHeldAsync();

        // A promotion that was in progress may still take a timeline.
        await step.WaitForOthersToStopAsync();
    }

    internal override async Task<StepOutcome?> ExecuteAsync(StepContext step)
    {
        const int MaxAbandonedTimelines = 10;
        var earlier = step.Cluster.Operations.State.Generation?.Abandoned ?? [];
        var abandoned = new AbandonedTimeline(
            step.Cluster.LastPrimaryTimeline.Value,
            step.Member.Clock.GetUtcNow(),
            step.Stopped?.Lsn ?? 0
        );
        AbandonedTimeline[] all = [.. earlier.Append(abandoned).TakeLast(MaxAbandonedTimelines)];
        return await ConvertAsync(step, generation => generation with { Abandoned = all }) with
        {
            Note =
                $"The discarded commits are on timeline {abandoned.Timeline}. Only those that were archived can be restored again.",
        };
    }
}
