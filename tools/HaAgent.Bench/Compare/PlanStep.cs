namespace HaAgent.Bench.Compare;

/// <summary>The faults and operator actions that <see cref="StepInjector"/> can apply.</summary>
internal enum PlanAction
{
    Crash,
    CrashAndPreventStart,
    HangPostmaster,
    HangAllServerProcesses,
    HangWalReceiver,
    KillAgent,
    KillAgentAndServer,
    FreezeAgent,
    RestartAgent,
    LoseHost,
    CutOffFromDcs,
    CutOffFromDcsAndMembers,
    SmartShutdown,
    LockCatalog,
    Switchover,
    RestartServer,
    Pause,
    CopyDataDirectories,
    StopDcs,
    WipeDcs,
    EmptyLeaderKey,
}

/// <summary>The role by which a step addresses a member. It is resolved when the step is due.</summary>
internal enum PlanTarget
{
    Cluster,

    /// <summary>The member that accepts writes. The delay of the step begins when there is one.</summary>
    Primary,

    /// <summary>The member that was the primary when the plan began.</summary>
    FirstPrimary,

    /// <summary>A standby, preferably one that no step has addressed yet, and then a synchronous one.</summary>
    Standby,
}

/// <summary>One fault or operator action.</summary>
/// <param name="DelaySeconds">The time since the previous step was applied. That step's fault may still last.</param>
/// <param name="DurationSeconds">The time after which the step is undone, or null if it never is.</param>
internal sealed record PlanStep(PlanAction Action, PlanTarget Target, int DelaySeconds = 0, int? DurationSeconds = null)
{
    public override string ToString() =>
        $"+{DelaySeconds} s {Action}({Target}){(DurationSeconds is { } seconds ? $" for {seconds} s" : "")}";
}
