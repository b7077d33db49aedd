using HaAgent.Core.Model;

namespace HaAgent.Core.Server;

/// <summary>Has the local history left the leader's? Pure; the facts are in <see cref="DivergenceFacts"/>.</summary>
internal static class Divergence
{
    /// <summary>
    /// Both servers have begun a timeline of the same number. pg_rewind would find nothing to do, so only a new copy helps. Agents of this
    /// kind never use a number twice (S7); another tool, or somebody's hand, may.
    /// </summary>
    /// <param name="wroteOn">Of a standby: the timeline on which it last was primary; unknown if it has streamed since.</param>
    public static bool IsForkOfOneNumber(DivergenceFacts facts, Timeline wroteOn) =>
        !facts.LeaderInRecovery
        && facts.LeaderTimeline.IsKnown
        && !(facts.IsSameTimeline ?? !WroteOnLeaders(facts, wroteOn));

    /// <summary>
    /// No WAL is left that would tell. But the local server was primary on the very timeline on which another is primary now, and a promotion
    /// always begins a new one. One that is on a later timeline by now has begun that itself: pg_rewind knows what to do.
    /// </summary>
    private static bool WroteOnLeaders(DivergenceFacts facts, Timeline wroteOn) =>
        facts.Unknown.Length == 0
        && !(facts.Local.Timeline > facts.LeaderTimeline)
        && (facts.LocalInRecovery ? wroteOn : facts.Local.Timeline) == facts.LeaderTimeline;

    /// <returns>True: it has, a rewind or a new copy is needed. False: it has not. Null: it cannot be told (S6).</returns>
    public static bool? Judge(DivergenceFacts facts)
    {
        if (
            facts.Unknown.Length > 0
            || facts.LeaderInRecovery
            || !facts.LeaderTimeline.IsKnown
            || !facts.Local.Timeline.IsKnown
        )
        {
            return null;
        }

        var local = facts.Local;
        if (local.Timeline > facts.LeaderTimeline)
        {
            return true;
        }

        if (local.Timeline == facts.LeaderTimeline)
        {
            return false;
        }

        foreach (var line in facts.LeaderHistory)
        {
            if (line.ParentTimeline == local.Timeline)
            {
                return LeftBehind(facts, line.SwitchPoint);
            }
        }

        // The leader's history does not know our timeline at all.
        return true;
    }

    private static bool? LeftBehind(DivergenceFacts facts, Lsn switchPoint)
    {
        if (facts.LocalInRecovery)
        {
            return facts.Local.Lsn > switchPoint;
        }

        // A clean shutdown leaves one record after the last data. A directory that ends before the switch point is an
        // older copy of the same timeline.
        return facts.Local.Lsn >= switchPoint ? true
            : facts.LocalEndOfCheckpoint.IsKnown ? facts.LocalEndOfCheckpoint > switchPoint
            : null;
    }
}
