using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using static HaAgent.Core.Decisions.Decision;

namespace HaAgent.Core.Rules.Server;

/// <summary>Rules for the end of a pause.</summary>
internal static class ResumeRules
{
    public static readonly ImmutableArray<Rule> All =
    [
        new("U05", "After a pause, wait until the local server has been read again.", WaitForReading),
    ];

    // Only the exit of a server is noticed at once. The last reading can predate a start or a promotion by hand.
    private static Decision? WaitForReading(NodeView view) =>
        view.State.ResumedAt is null ? null : new Wait(ReasonId.ReadingServerAfterPause);
}
