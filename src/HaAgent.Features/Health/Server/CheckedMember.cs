using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Postgres.Configuration.Settings;

namespace HaAgent.Features.Health.Server;

/// <summary>What the checks of a server need to know about its member.</summary>
public sealed record CheckedMember(AdviceCommands Commands, PostgresEffectiveConfiguration Configuration, bool IsLeader)
{
    public bool NoFailover { get; init; }

    /// <summary>Whether the server is down or fails logins, so that no statement can be advised.</summary>
    public bool IsDown { get; init; }

    public bool IsInStandbyCluster { get; init; }

    /// <summary>The current faults that the member's other checks have found.</summary>
    public IEnumerable<Finding> Faults { get; init; } = [];

    /// <summary>The findings of the check's last run, which stay if it cannot examine them again.</summary>
    public IEnumerable<Finding> Earlier { get; init; } = [];

    /// <inheritdoc cref="LogClassifier.FailedWrites"/>
    public FailedWrites? FailedWrites { get; init; }

    /// <summary>The age of the oldest commit that is not archived; zero if there is none, null if unknown.</summary>
    internal TimeSpan? UnarchivedFor { get; init; }

    internal bool HasRewindTool { get; init; }

    public IEnumerable<Member> Members { get; init; } = [];

    /// <summary>Whether the agent manages <c>synchronous_standby_names</c>.</summary>
    public bool IsSyncModeOn { get; init; }

    /// <summary>The slots of the members, including those that have recently left.</summary>
    public IEnumerable<string> MemberSlots { get; init; } = [];

    /// <summary>The slots that the dynamic configuration lists.</summary>
    public IEnumerable<string> PermanentSlots { get; init; } = [];

    /// <inheritdoc cref="LogClassifier.ArchiveError"/>
    public string? ArchiveError { get; init; }

    /// <summary>The parameters for which the agent itself reports a pending restart.</summary>
    public IEnumerable<string> PendingRestart { get; init; } = [];

    /// <summary>The slot that retains more WAL than there is free space, or null.</summary>
    public string? OversizedSlot { get; init; }

    internal IReadOnlyDictionary<string, string> Parameters =>
        Configuration.GetParameters(IsLeader && !IsInStandbyCluster, IsLeader && IsInStandbyCluster);
}
