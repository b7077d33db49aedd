using System.Collections.Immutable;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Rules;

/// <summary>PostgreSQL runs here as primary. Whether it may go on at all is decided before (F and L rules).</summary>
internal static class RunningPrimary
{
    public static readonly ImmutableArray<Rule> Rules =
    [
        new("P05", v =>
            v.Authority is NodeAuthority.Consent && (v.StoreIsSilent() || (v.Unlocked() && !v.RenewalDue()))
                ? new Wait(ReasonId.MembersAgree, v.Unlocked() ? v.State.Leadership.RenewAt : null)
                : null
        ),
        new("P10", v =>
            v.StoreIsSilent() ? new Wait(new(ReasonId.StoreSilent, new() { At = v.Authority.Until })) : null
        ),
        // A restarted agent, or the end of a pause: nobody holds the key. A primary that knows of no newer timeline may take it.
        Rule.Automatic("P20", v =>
            v.Cluster is { Leader: null, ClusterTimeline: var recorded }
            && Timeline.Max(recorded, Eligibility.NewestTimeline(v)) is var newest
            && v.Timeline().IsKnown
            && v.Timeline() < newest
                ? new Fence(
                    v.At,
                    new(ReasonId.TimelineBehind, new() { MyTimeline = v.Timeline(), TheirTimeline = newest })
                )
                : null
        ),
        // A new key only: an old one that hangs on a lost lease is renewed (L30).
        new("P30", v => v.Unlocked() && v.RenewalDue() ? new RaceForLease(ReasonId.NoLeaderPrimary) : null),
        Rule.Automatic("P35", v =>
            v.State.Leadership.Authority is NodeAuthority.Provisional
                ? new Wait(new(ReasonId.ConfirmAdoption, new() { At = v.Authority.Until }), v.State.Leadership.RenewAt)
                : null
        ),
        // Only under pause: else it would have been fenced. The last try to take the key was refused a moment ago, or another has it.
        new("U50", v =>
            !v.HasKey()
                ? new Wait(ReasonId.PausePrimaryWithoutLease, v.Unlocked() ? v.State.Leadership.RenewAt : null)
                : null
        ),
        // The remote primary may write by now. What clients were told of here goes there first, if anybody streams it.
        Rule.Automatic("P36", v =>
            v.Settings.Standby is not null && v.HasLease()
                ? new StartJob(
                    new JobSpec.StopForDemotion(),
                    new(ReasonId.NoPrimaryInStandbyCluster, new() { Node = v.Remote()!.Name })
                ) // there is one
                : null
        ),
        .. Switchover.OnRequest,
        new("P90", v => new Wait(new(ReasonId.Steady, new() { Node = v.Self }))),
    ];
}
