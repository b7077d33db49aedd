using System.Collections.Immutable;
using HaAgent.Core.Model;
using HaAgent.Core.Operations;

namespace HaAgent.Core.Tests;

/// <summary>Builds operations in progress without replaying the events that lead to them.</summary>
internal static class OperationFacts
{
    public static Bootstrap At(this Bootstrap bootstrap, BootstrapStep step) =>
        StateFacts.Changed(bootstrap, nameof(Bootstrap.Step), step);

    public static Restart Stopped(this Restart restart, bool isStopped) =>
        StateFacts.Changed(restart, nameof(Restart.IsStopped), isStopped);

    public static Restart WithPid(this Restart restart, int pid) =>
        StateFacts.Changed(restart, nameof(Restart.Pid), pid);

    public static Switchover At(this Switchover switchover, SwitchoverStep step) =>
        StateFacts.Changed(switchover, nameof(Switchover.Step), step);

    public static Switchover DownAt(this Switchover switchover, Instant at, Lsn final, Timeline timeline)
    {
        switchover = StateFacts.Changed(switchover, nameof(Switchover.ShutDownAt), at);
        switchover = StateFacts.Changed(switchover, nameof(Switchover.FinalPosition), final);
        return StateFacts.Changed(switchover, nameof(Switchover.Timeline), timeline);
    }

    public static Switchover StreamedTo(this Switchover switchover, ImmutableArray<NodeName> standbys) =>
        StateFacts.Changed(switchover, nameof(Switchover.Streamed), standbys);
}
