using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.Rules.Requests;
using HaAgent.Model.Values;

namespace HaAgent.Core.Tests;

/// <summary>Builds operations in progress without replaying the events that lead to them.</summary>
internal static class OperationBuilder
{
    public static Bootstrap WithStep(this Bootstrap bootstrap, BootstrapStep step) =>
        StateOverrides.CopyWith(bootstrap, nameof(Bootstrap.Step), step);

    public static Restart WithStopped(this Restart restart, bool isStopped) =>
        StateOverrides.CopyWith(restart, nameof(Restart.IsStopped), isStopped);

    public static Restart WithPid(this Restart restart, int pid) =>
        StateOverrides.CopyWith(restart, nameof(Restart.Pid), pid);

    public static Switchover WithStep(this Switchover switchover, SwitchoverStep step) =>
        StateOverrides.CopyWith(switchover, nameof(Switchover.Step), step);

    public static Switchover WithShutdown(this Switchover switchover, Instant at, Lsn finalLsn, Timeline timeline)
    {
        switchover = StateOverrides.CopyWith(switchover, nameof(Switchover.ShutDownAt), at);
        switchover = StateOverrides.CopyWith(switchover, nameof(Switchover.FinalPosition), finalLsn);
        return StateOverrides.CopyWith(switchover, nameof(Switchover.Timeline), timeline);
    }

    public static Switchover WithStreamingMembers(this Switchover switchover, ImmutableArray<NodeName> standbys) =>
        StateOverrides.CopyWith(switchover, nameof(Switchover.StreamingMembers), standbys);
}
