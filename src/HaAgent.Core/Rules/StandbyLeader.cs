using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Rules;

/// <summary>This node leads a standby cluster: its server follows the remote primary, and is never promoted.</summary>
/// <remarks>docs/adr/0024 tells what else is different in such a cluster.</remarks>
internal static class StandbyLeader
{
    public static readonly ImmutableArray<Rule> Rules =
    [
        Rule.Automatic("C10", v =>
            v.HasLease() && WhyNotLead.Barred(v) is { } why ? new ReleaseLease(default, v.Settings.Ttl, why) : null
        ),
        Repair.CompareRunning,
        .. Switchover.ChecksOfRequest,
        // Nobody writes here, so there is nothing to stop and no last record to wait for: whoever takes the key gets the rest from the remote primary.
        new("C40", v =>
            Switchover.Asked(v) is { } request
                ? new ReleaseLease(
                    default,
                    v.Settings.LoopWait,
                    new(ReasonId.StandbyHandsOver, new() { Node = request.Candidate })
                )
                : null
        ),
        new("C90", v => new Wait(new(ReasonId.LeadsStandbyCluster, new() { Node = v.Self }))),
    ];
}
