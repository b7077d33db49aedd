using HaAgent.Core.Node;
using HaAgent.Core.Rules.Promotion;
using HaAgent.Core.State.Promotion;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>Samples the activity of recovery while a promotion is pending, and logs a delayed promotion.</summary>
internal sealed partial class PromotionMonitor(IServerProbe postgres, LoopServices loop)
{
    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(1);

    private readonly RepeatFilter _problems = new();
    private bool _isSampling;

    public void Update(NodeView view)
    {
        var problem = PromotionDeadline.DescribeProblem(view);
        if (_problems.IsNew(problem))
        {
            PromotionDelayed(loop.Logger, problem);
        }

        if (view.State.PromotionProgress.PendingSince is not null && !_isSampling)
        {
            _isSampling = true;

            // At other times, the startup process only polls for WAL, which is activity but no progress.
            var isReplayingRecord =
                view.Job is { Spec: JobSpec.ReplayWal } && view.Sql() is { NextRecord.IsValid: true };
            var isRecovering =
                isReplayingRecord || view.Job is { Spec: JobSpec.StartReplica } or { Phase: JobPhase.PromotionIssued };
            loop.Background.RunWithFaultBarrier("the check of the promotion", () => SampleAsync(isRecovering));
        }
    }

    private async Task SampleAsync(bool isRecovering)
    {
        try
        {
            await Task.Delay(SampleInterval, loop.Clock);
            if (loop.Node.State.PromotionProgress.PendingSince is not null)
            {
                var activity = isRecovering ? await postgres.SampleRecoveryActivityAsync() : 0;
                loop.Node.ApplyAndWake(new RecoveryActivitySampled(activity, Instant.Now(loop.Clock)));
            }
        }
        finally
        {
            _isSampling = false;
        }
    }

    [LoggerMessage(EventId = 2730, Level = LogLevel.Warning, Message = "This node does not accept writes: {Problem}")]
    private static partial void PromotionDelayed(ILogger logger, string problem);
}
