using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.Rules.Requests;
using HaAgent.Model.Values;

namespace HaAgent.Shared.Nodes;

/// <summary>Builds procedures in progress without replaying the events that lead to them.</summary>
internal static class ProcedureBuilder
{
    public static Bootstrap WithStep(this Bootstrap bootstrap, BootstrapStep step) => bootstrap with { Step = step };

    public static Restart WithStopped(this Restart restart, bool isStopped) => restart with { IsStopped = isStopped };

    public static Restart WithPid(this Restart restart, int pid) => restart with { Pid = pid };

    public static Switchover WithStep(this Switchover switchover, SwitchoverStep step) =>
        switchover with
        {
            Step = step,
        };

    public static Switchover WithShutdown(this Switchover switchover, Instant at, Lsn finalLsn, Timeline timeline) =>
        switchover with
        {
            ShutDownAt = at,
            FinalPosition = finalLsn,
            Timeline = timeline,
        };

    public static Switchover WithStreamingMembers(this Switchover switchover, ImmutableArray<NodeName> standbys) =>
        switchover with
        {
            StreamingMembers = standbys,
        };
}
