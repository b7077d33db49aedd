using HaAgent.Model.Findings;
using HaAgent.ProcessOptions;
using HaAgent.Runtime.Status;

namespace HaAgent.Checks;

/// <summary>A check that a member runs on itself. A feature registers it as a service.</summary>
/// <param name="Subject">What is examined, such as <c>the disks</c>.</param>
/// <param name="Question">The question that remains open if the check throws or hangs.</param>
/// <param name="RunAsync">
/// Changes nothing, and ends within 7 s. It starts on a thread of its own, so it may block on a disk before its first
/// <c>await</c>. Calls do not overlap. The runner sets <see cref="Finding.Member"/>.
/// </param>
internal sealed record NodeCheck(
    string Subject,
    Question Question,
    CheckSchedule Schedule,
    Func<CheckContext, Task<IEnumerable<Finding>>> RunAsync
);

internal enum CheckSchedule
{
    /// <summary>Every few seconds. The check is cheap, and needs no new login.</summary>
    Continuous,

    /// <summary>Every few minutes, and when the cluster changes. The check may log in.</summary>
    Rare,
}

/// <summary>The input of a <see cref="NodeCheck"/>.</summary>
/// <param name="Options">The local configuration as of the last reload.</param>
internal sealed record CheckContext(NodeStatus Status, AgentOptions Options)
{
    public AdviceCommands Commands => new(Status.Scope, Status.Name);

    /// <summary>Whether the last DCS snapshot names this member as the leader.</summary>
    public bool IsLeader => Status.LastCluster?.LeaderName == Status.Name;
}
