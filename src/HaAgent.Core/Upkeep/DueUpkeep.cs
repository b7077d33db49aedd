using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Node;
using HaAgent.Core.Pump;

namespace HaAgent.Core.Upkeep;

/// <summary>Determines which housekeeping tasks are due. Does no I/O.</summary>
internal static class DueUpkeep
{
    private static readonly ImmutableArray<(string Activity, Func<NodeView, NodeIdentity, Duty?> GetIfDue)> Checks =
    [
        ("the check of the status record", (v, _) => StatusRecordDuty.Due(v)),
        ("the check of the failsafe record", FailsafeRecordDuty.Due),
        ("the check of the history record", (v, _) => HistoryDuty.Due(v)),
        ("the check of the record of recreated slots", (v, _) => RecreatedSlotsDuty.Due(v)),
        ("the check of the PostgreSQL configuration", (v, _) => ConfigurationDuty.Due(v)),
        ("the check of the replication slots", (v, _) => SlotsDuty.Due(v)),
        ("the check for a checkpoint", (v, _) => Checkpoint(v)),
        ("the check for paused replay", (v, _) => ResumeReplay(v)),
        ("the check of the member record", MemberRecordDuty.Due),
        ("the check of the session", (v, _) => KeepSession(v)),
        ("the check for a switchover", (v, _) => WarmUp(v)),
    ];

    /// <summary>Returns the due tasks in the order of execution.</summary>
    /// <param name="faults">
    /// If given, receives the exception of a failing check, and the other checks still run.
    /// </param>
    public static ImmutableArray<Duty> Due(NodeView v, NodeIdentity identity, FaultBarrier? faults = null)
    {
        var duties = ImmutableArray.CreateBuilder<Duty>();
        foreach (var (activity, due) in Checks)
        {
            try
            {
                if (due(v, identity) is { } duty)
                {
                    duties.Add(duty);
                }
            }
            catch (Exception e) when (faults is not null)
            {
                faults.Report(activity, e);
            }
        }

        return duties.ToImmutable();
    }

    private static Duty.Checkpoint? Checkpoint(NodeView v) =>
        v.State.UpkeepDone.Checkpoint == CheckpointState.Due && v.Sql() is { InRecovery: false }
            ? new Duty.Checkpoint()
            : null;

    private static Duty.ResumeReplay? ResumeReplay(NodeView v) =>
        v.Sql() is { InRecovery: true, ReplayPaused: true } && !v.Paused() && v.Job is null
            ? new Duty.ResumeReplay()
            : null;

    private static Duty.KeepSession? KeepSession(NodeView v) =>
        !v.HasLease() && !v.StoreIsSilent() && IsSessionDue(v) ? new Duty.KeepSession() : null;

    private static Duty.WarmUp? WarmUp(NodeView v)
    {
        if (!v.RequestNamesMe() || !v.LeaderIsAnother())
        {
            return null;
        }

        var request = v.Cluster!.Failover.Version; // a request implies that the DCS has answered
        return v.State.UpkeepDone.WarmedUpFor == request ? null : new Duty.WarmUp(Candidates.Rivals(v), request);
    }

    /// <summary>
    /// The session is renewed at every tick, even one that comes slightly early. Skipping a tick would leave a gap of
    /// twice <c>loop_wait</c>, which can be almost the whole <c>ttl</c>.
    /// </summary>
    private static bool IsSessionDue(NodeView v) =>
        v.State.UpkeepDone.SessionKeptAt is not { } kept
        || v.At >= kept + v.Settings.LoopWait
        || (v.IsTick && v.At >= kept + (v.Settings.LoopWait / 2));
}
