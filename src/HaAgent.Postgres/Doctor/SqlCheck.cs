using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Postgres.Settings;

namespace HaAgent.Postgres.Doctor;

/// <summary>A query of the local server, each of whose rows may yield a finding.</summary>
/// <param name="Kind">The main kind that the check reports.</param>
/// <param name="Sql">Valid for PostgreSQL 13 to 19. The columns are of type text, bool, int8 or float8.</param>
internal sealed record SqlCheck(FindingKind Kind, string Sql, Func<object?[], CheckedMember, Finding?> Judge)
{
    /// <summary>Creates a check whose rows are findings.</summary>
    /// <param name="sql">
    /// Returns whether the finding is critical, its cause, its evidence, the statement to advise, and optionally its
    /// detail.
    /// </param>
    public static SqlCheck FromRows(FindingKind kind, string advice, string sql) => new(kind, sql, (row, member) =>
        {
            var severity = row[0] is true ? Severity.Critical : Severity.Warning;
            var command = member.Commands.Query($"{row[3]}");
            var finding = kind.Create(severity, $"{row[1]}", (string?)row[2], advice, command);
            return finding with { Detail = (string?)row.ElementAtOrDefault(4) };
        });
}

/// <summary>What the checks of a server need to know about its member.</summary>
public sealed record CheckedMember(AdviceCommands Commands, PostgresEffectiveConfiguration Configuration, bool IsLeader)
{
    public bool NoFailover { get; init; }

    /// <summary>Whether the server is down, so that no statement can be advised.</summary>
    public bool IsDown { get; init; }

    public bool IsInStandbyCluster { get; init; }

    public IEnumerable<Member> Members { get; init; } = [];

    /// <summary>The parameters for which the agent itself reports a pending restart.</summary>
    public IEnumerable<string> PendingRestart { get; init; } = [];

    /// <summary>The slot that retains more WAL than there is free space, or null.</summary>
    public string? OversizedSlot { get; init; }

    internal IReadOnlyDictionary<string, string> Parameters =>
        Configuration.GetParameters(IsLeader && !IsInStandbyCluster, IsLeader && IsInStandbyCluster);
}
