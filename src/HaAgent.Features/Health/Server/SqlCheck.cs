using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Postgres.Configuration.Settings;

namespace HaAgent.Features.Health.Server;

/// <summary>A query of the local server, each of whose rows may yield findings.</summary>
/// <param name="Kind">The main kind that the check reports.</param>
/// <param name="Sql">Valid for PostgreSQL 13 to 19. The columns are of type text, bool, int8 or float8.</param>
internal sealed record SqlCheck(
    FindingKind Kind,
    string Sql,
    Func<object?[], CheckedMember, IEnumerable<Finding?>> Judge
)
{
    public SqlCheck(FindingKind kind, string sql, Func<object?[], CheckedMember, Finding?> judge)
        : this(kind, sql, (row, member) => new[] { judge(row, member) }) { }

    /// <summary>Creates a check whose rows are findings.</summary>
    /// <param name="sql">
    /// Returns whether the finding is critical, its cause, its evidence, the statement that ends it or null, and
    /// optionally its detail. Further columns are for <paramref name="refine"/>.
    /// </param>
    /// <param name="refine">Adds a remedy that is not a plain statement.</param>
    public static SqlCheck FromRows(
        FindingKind kind,
        string advice,
        string sql,
        Func<Finding, object?[], CheckedMember, Finding>? refine = null
    ) => new(kind, sql, (row, member) =>
        {
            var severity = row[0] is true ? Severity.Critical : Severity.Warning;
            var command = row[3] is string statement ? member.Commands.Query(statement) : null;
            var finding = kind.Create(severity, $"{row[1]}", (string?)row[2], advice, command);
            finding = finding.WithDetail((string?)row.ElementAtOrDefault(4));
            return refine?.Invoke(finding, row, member) ?? finding;
        });
}

/// <summary>What the checks of a server need to know about its member.</summary>
public sealed record CheckedMember(AdviceCommands Commands, PostgresEffectiveConfiguration Configuration, bool IsLeader)
{
    public bool NoFailover { get; init; }

    /// <summary>Whether the server is down or fails logins, so that no statement can be advised.</summary>
    public bool IsDown { get; init; }

    public bool IsInStandbyCluster { get; init; }

    /// <summary>The current faults that the member's other checks have found.</summary>
    public IEnumerable<Finding> Faults { get; init; } = [];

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
