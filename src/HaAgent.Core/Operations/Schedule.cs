using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.Settings;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Operations;

/// <summary>A restart that an operator has planned for later. It is no operation yet, and may stand beside one.</summary>
internal static class Schedule
{
    /// <summary>May another one be planned?</summary>
    public static Verdict JudgePlan(NodeView v) =>
        v.Paused() ? new Verdict.Refused(500, "Can't schedule restart in the paused state")
        : v.State.ScheduledRestart is not null ? new Verdict.Refused(409, "Another restart is already scheduled")
        : new Verdict.Admitted();

    public static Verdict JudgeCancellation(NodeView v) =>
        v.State.ScheduledRestart is null
            ? new Verdict.Refused(404, "no restarts are scheduled")
            : new Verdict.Admitted();

    public static readonly ImmutableArray<Rule> Rules =
    [
        new("O10", v =>
            v.State.ScheduledRestart is { } plan && WhyDropped(v, plan) is { } why
                ? new EndSchedule(
                    Restart: false,
                    new(ReasonId.ScheduledRestartDropped, new() { Text = IsoTime.Text(plan.At), OtherText = why })
                )
                : null
        ),
        new("O15", v =>
            v.State.ScheduledRestart is { } plan && v.Utc >= plan.At && MayRestart(v)
                ? new EndSchedule(
                    Restart: true,
                    new(ReasonId.ScheduledRestartDue, new() { Text = IsoTime.Text(plan.At) })
                )
                : null
        ),
    ];

    /// <summary>Null: it is carried out, or may be yet.</summary>
    private static string? WhyDropped(NodeView v, ScheduledRestart plan) =>
        plan.PostmasterStart is { } then && v.Sql()?.PostmasterStartTime is { } now && now != then
            ? "PostgreSQL was restarted meanwhile"
        : v.Utc > plan.At + v.ScheduleSlack() ? "it is late by more than one and a half loop_wait"
        : v.Utc >= plan.At && MayRestart(v) && !plan.Filter.Matches(v) ? "restart conditions are not satisfied"
        : null;

    /// <summary>Not while nobody leads: this node may be needed. Nor by the clock alone during a pause.</summary>
    private static bool MayRestart(NodeView v) =>
        !v.Paused()
        && !v.LeaderName().IsNobody
        && v.Running()
        && v.State is { Operation: null, Server.IsBeingFenced: false }
        && (!v.MayBeWritable() || v.HasLease());
}
