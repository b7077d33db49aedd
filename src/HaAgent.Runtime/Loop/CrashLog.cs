using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Handover;
using HaAgent.Core.State.Server;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Loop;

/// <summary>Logs why a crashed primary recovers in place, and which WAL and slots a leader change gives up.</summary>
internal static partial class CrashLog
{
    public static void Write(ILogger logger, NodeView view, Decision decision)
    {
        if (SlotCopies.DescribeAcceptedLoss(view, decision) is { } slots)
        {
            LogSlotLoss(logger, slots);
        }

        switch (decision)
        {
            case Decision.StartJob { Job: JobSpec.StartPrimary }
                when CrashHandoverRules.ExplainRecoveryInPlace(view) is { } cause:
                LogNoHandover(logger, cause);
                break;
            case Decision.ReleaseLock when MissingWal.DescribeLoss(view) is { } loss:
                LogLoss(logger, loss);
                break;
        }
    }

    [LoggerMessage(
        EventId = 2810,
        Level = LogLevel.Information,
        Message = "Crash recovery runs in place, without a handover: {Cause}"
    )]
    private static partial void LogNoHandover(ILogger logger, string cause);

    [LoggerMessage(
        EventId = 2811,
        Level = LogLevel.Warning,
        Message = "Commits may be lost if another member is promoted: {Loss}"
    )]
    private static partial void LogLoss(ILogger logger, string loss);

    [LoggerMessage(EventId = 2922, Level = LogLevel.Warning, Message = "With this leader change, {Loss}")]
    private static partial void LogSlotLoss(ILogger logger, string loss);
}
