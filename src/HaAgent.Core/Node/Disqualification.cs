using HaAgent.Core.Reasons;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Repair;
using HaAgent.Model.Settings;

namespace HaAgent.Core.Node;

/// <summary>
/// Finds lasting reasons why this node must not be the leader. The election, the promotion and the published
/// <c>nofailover</c> tag all use this check.
/// </summary>
internal static class Disqualification
{
    /// <summary>Returns the reason, or null if there is none.</summary>
    public static Reason? Find(NodeView view) => Find(view.State, view.Settings, view.Guard);

    /// <inheritdoc cref="Find(NodeView)"/>
    public static Reason? Find(NodeState state, HaSettings settings, GuardReading guard) =>
        FindAll(state, settings, guard).FirstOrNull();

    /// <summary>Returns every reason, the most important first.</summary>
    public static IEnumerable<Reason> FindAll(NodeState state, HaSettings settings, GuardReading guard)
    {
        // A node with any other reason also publishes the nofailover tag, which must not hide the real reason.
        var reasons = FindReasonsBesidesTag(state, settings, guard);
        return settings.Tags.NoFailover ? reasons.DefaultIfEmpty(ReasonId.NoFailoverTag) : reasons;
    }

    private static IEnumerable<Reason> FindReasonsBesidesTag(NodeState state, HaSettings settings, GuardReading guard)
    {
        if (state.Divergence.State is RewindState.Needed or RewindState.Failed)
        {
            yield return ReasonId.RewindNeeded;
        }

        var unsafeSettings = settings
            .Unsupported.Where(setting => setting.EndangersCommits)
            .Select(setting => setting.Name)
            .ToList();
        if (unsafeSettings.Count > 0)
        {
            yield return new Reason(
                ReasonId.UnsupportedSettings,
                new Facts { Text = string.Join(", ", unsafeSettings) }
            );
        }

        if (settings.Standby is null && guard.WatchdogProblem is { } problem)
        {
            yield return new Reason(ReasonId.WatchdogUnusable, new Facts { Text = problem });
        }

        // Without the nofailover tag, a candidate with less WAL would keep yielding to this node.
        if (state.PromotionProgress.IsYielding)
        {
            yield return new Reason(
                ReasonId.PromotionKeepsFailing,
                new Facts { Deadline = state.Leadership.AbstainUntil }
            );
        }

        if (state.Failsafe.IsUnlisted)
        {
            yield return ReasonId.NotListedInFailsafe;
        }
    }
}
