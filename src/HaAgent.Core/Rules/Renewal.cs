using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Leadership;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Rules;

/// <summary>Second, in every situation: is a renewal of the lease due? Nothing else of the turn comes before it.</summary>
internal static class Renewal
{
    public static readonly ImmutableArray<Rule> Rules =
    [
        // Beside a renewal that is under way: its answer may never come.
        Rule.Automatic("L03", v =>
            FailsafeView.AskAt(v) is { } due && v.At >= due
                ? new AskConsent(
                    FailsafeView.Others(v),
                    FailsafeView.Timeout(v),
                    new(ReasonId.MembersAsked, new() { At = v.Authority.Until })
                )
                : null
        ),
        new("L05", v =>
            v.State.Leadership.Pending != StoreRequest.None ? new Wait(ReasonId.LeaseRequestUnderWay) : null
        ),
        // The guard has fired. First the server's end, which the rules of fencing see to; then the key is given up. A server that is just
        // being started may not have a process yet that the guard could find.
        new("L07", v =>
            v.Guard is { Fired: true, NothingRuns: true }
            && v.NothingComesUp()
            && v.HasKey()
            && v.At >= v.State.Leadership.HoldBackUntil
                ? new ReleaseLease(default, v.Settings.LoopWait, ReasonId.GuardFired)
                : null
        ),
        // Asked for before the promise, it was taken after it: it must not be led with.
        new("L08", v =>
            v.Promised() is { } promise && v.HasKey() && v.At >= v.State.Leadership.HoldBackUntil
                ? new ReleaseLease(
                    default,
                    promise.Until - v.At,
                    new(ReasonId.HasPromised, new() { Node = promise.To, At = promise.Until })
                )
                : null
        ),
        new("L09", ReclaimAfterRollback),
        // A restarted agent over a running primary: its lease is not lost, only unknown. The store may still hold the key in
        // our name, or nobody's; a lease that was never confirmed here may be made anew, one that was may not.
        new("L10", v =>
            !v.Guard.Fired
            && v.State.Leadership.Authority is NodeAuthority.Provisional
            && (v.HasKey() || v.StoreIsSilent())
            && v.RenewalDue()
                ? new RenewLease(MayCreate: v.HasKey(), new(ReasonId.ConfirmAdoption, new() { At = v.Authority.Until }))
                : null
        ),
        new("L30", v =>
            KeepsLease(v) && v.RenewalDue()
                ? new RenewLease(
                    MayCreate: false,
                    new(
                        v.StoreIsSilent() ? ReasonId.StoreSilent : ReasonId.RenewalDue,
                        new() { At = v.State.Leadership.Authority.Until }
                    )
                )
                : null
        ),
    ];

    private static Decision? ReclaimAfterRollback(NodeView v)
    {
        if (!LockReclaim.IsAllowed(v))
        {
            return null;
        }

        return v.RenewalDue()
            ? new ReclaimLease(v.Cluster?.Leader?.Version ?? DcsVersion.Absent, ReasonId.ReclaimLock)
            : new Wait(ReasonId.ReclaimLock, v.State.Leadership.RenewAt);
    }

    /// <summary>The key is ours by our own account or by the store's, and we have not given it away.</summary>
    private static bool KeepsLease(NodeView v) =>
        !v.Guard.Fired
        && v.State.Operation is not (Bootstrap or Switchover { Step: SwitchoverStep.Released })
        && (
            v.State.Leadership.Authority is NodeAuthority.Lease
            || (v.HasKey() && v.At >= v.State.Leadership.HoldBackUntil)
        ) // what was given away is not taken back
        && !v.LeaderIsAnother();
}
