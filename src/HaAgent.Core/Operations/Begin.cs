using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Operations;

/// <summary>How work on the local server begins, whoever asks for it.</summary>
internal static class Begin
{
    /// <summary>A primary is started only under a lease that lasts, and with a guard that watches over it (S1, S3). A pause needs no guard.</summary>
    /// <remarks>In a standby cluster no server is: what was a primary comes up as a standby.</remarks>
    /// <param name="why">The start; where it has to wait, what it waits for is said instead.</param>
    public static Decision Primary(NodeView v, TimeSpan timeout, string label, Reason why) =>
        v.Settings.Standby is not null
            ? new StartJob(new JobSpec.StartReplica(v.Upstream(), timeout, label), ReasonId.StartAsStandbyLeader)
        : v.Guard.MissingSince is not null && !v.Paused() ? new Wait(ReasonId.NoGuard)
        : WhenTooLate(v) ?? WriteGate.BeforeStart(v) ?? new StartJob(StartPrimary(v, timeout, label), why);

    private static JobSpec.StartPrimary StartPrimary(NodeView v, TimeSpan timeout, string label) =>
        new(v.State.Leadership.Authority.FenceAt, timeout, label, v.LedFrom(), SyncView.NamesToRestartWith(v));

    /// <summary>
    /// What becomes writable now would have to be stopped at once, for the lease is about to end: first it is renewed. Null: there is time.
    /// </summary>
    public static Decision? WhenTooLate(NodeView v) =>
        v.State.Leadership.Authority is var authority && v.At >= authority.FenceAt
            ? new Wait(new(ReasonId.TooLateToBegin, new() { At = authority.Until }))
            : null;

    /// <summary>What changes or makes the data directory. After a failure it is not begun again before its time: null.</summary>
    public static Decision? Repair(NodeView v, JobSpec job, Reason why) =>
        v.BackingOff(v.State.Server.RepairFailedAt) ? null : new StartJob(job, why);

    /// <summary>How long a start as primary may take, and one that ends a restart.</summary>
    public static TimeSpan StartTimeout(NodeView v) =>
        v.State.Operation is Restart { Timeout: { } asked } ? asked
        : v.Settings.PrimaryStartTimeout > TimeSpan.Zero ? v.Settings.PrimaryStartTimeout
        : v.Settings.PgCtlTimeout;

    /// <summary>For who has nothing better to do until then.</summary>
    public static Decision WaitForRepair(NodeView v, Reason why) =>
        new Wait(why, v.State.Server.RepairFailedAt + v.Settings.LoopWait);
}
