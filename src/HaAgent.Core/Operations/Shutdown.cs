using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Operations;

/// <summary>The agent was told to end: hand over, stop PostgreSQL, go. In pause: just go.</summary>
internal static class Shutdown
{
    public static readonly ImmutableArray<Rule> Rules =
    [
        // A switchover that an operator has asked for comes to its end first: else the server would be left down, with the key.
        new("Z10", v =>
            v.Paused() && v.State.Operation is not Switchover { Step: SwitchoverStep.Confirming }
                ? new Exit(0, StopFirst: false, ReasonId.EndPaused)
                : null
        ),
        new("Z20", v =>
            v.Running() && v.State.Operation is not Switchover && v.HasLease() && v.IsPrimary()
                ? new StartJob(
                    new JobSpec.StopForHandOver(NodeName.Nobody, ForShutdown: true, Manual: false, DcsVersion.Absent),
                    ReasonId.EndStopPrimary
                )
                {
                    Begins = new Switchover(NodeName.Nobody, ForShutdown: true),
                }
                : null
        ),
        // It has won the key and will not be promoted: nobody is to wait for its stop. Nor for one that has nothing left to hand over.
        new("Z25", v =>
            v.HasLease()
            && v.HasKey()
            && (
                v.Running()
                    ? v.IsReplica() && !v.MayBeWritable() && !v.State.Server.IsPromotionIssued
                    : v.State.Operation is not Switchover { Step: SwitchoverStep.Confirming }
            )
                ? new ReleaseLease(default, TimeSpan.MaxValue, ReasonId.EndRelease)
                : null
        ),
        new("Z28", v =>
            v.State.Operation is not Switchover && SyncRelease.Until(v) is { } until
                ? new Wait(ReasonId.AwaitsSyncRelease, until)
                : null
        ),
        new("Z30", v =>
            v.Running() && v.State.Operation is not Switchover
                ? new StartJob(
                    new JobSpec.Stop("shutdown", AtOnce: v.State.Operation is Bootstrap { Step: BootstrapStep.Failed }),
                    ReasonId.EndStopReplica
                )
                : null
        ),
        .. Switchover.WhileDown,
        new("Z82", v =>
            v.State.Operation is Bootstrap && v.Cluster is { Initialize: "" }
                ? new DeleteInitialize(ReasonId.ClaimVoid)
                : null
        ),
        new("Z90", v =>
            v.Running() ? new Wait(ReasonId.HandOverAwaitExit) : new Exit(0, StopFirst: false, ReasonId.End)
        ),
    ];
}
