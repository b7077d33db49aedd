using HaAgent.Model.Findings;
using HaAgent.Postgres.Connections.Sql;

namespace HaAgent.Features.Health.Server;

/// <summary>Finds the attributes of roles that make logins fail.</summary>
internal static class RoleChecks
{
    public static readonly SqlCheck Logins = new(
        FindingCatalog.RoleDisabled,
        """
        SELECT rolname::text, rolcanlogin, rolreplication OR rolsuper,
               CASE WHEN rolpassword IS NOT NULL AND rolvaliduntil < now() THEN rolvaliduntil::text END,
               oid IN (SELECT usesysid FROM pg_stat_get_activity(NULL) WHERE backend_type = 'client backend')
          FROM pg_authid
        """,
        JudgeRole
    );

    private static Finding? JudgeRole(object?[] row, CheckedMember member)
    {
        var role = $"{row[0]}";
        var canLogIn = row[1] is true;
        var canReplicate = row[2] is true;
        var hasSessions = row[4] is true;
        var isOfAgents = IsOfAgents(role, member);

        // Groups and retired roles cannot log in either.
        if (!isOfAgents && !hasSessions && !IsRefused(role, member))
        {
            return null;
        }

        List<(string Cause, string Change)> faults = [];
        if (!canLogIn)
        {
            faults.Add(("lacks the attribute LOGIN", "LOGIN"));
        }

        if (!canReplicate && role == member.Configuration.ReplicationUser.Username)
        {
            faults.Add(("lacks the attribute REPLICATION", "REPLICATION"));
        }

        if (row[3] is string expiry)
        {
            faults.Add(($"has a password that expired at {expiry}", "VALID UNTIL 'infinity'"));
        }

        if (faults.Count == 0)
        {
            return null;
        }

        // The role of an application may have been locked on purpose, and a stranger can forge a line of the log.
        var finding = FindingCatalog.RoleDisabled.Warning(
            $"the role {role} {string.Join(" and ", faults.Select(fault => fault.Cause))}",
            "Change that with ALTER ROLE, unless the role was locked on purpose.",
            isOfAgents ? member.Commands.Query(Alter(role, faults.Select(fault => fault.Change))) : null
        );
        return finding with { Question = isOfAgents ? Question.Failover : Question.Writes };
    }

    private static bool IsRefused(string role, CheckedMember member) =>
        member.Faults.Any(fault =>
            (fault.Kind == FindingCatalog.LoginsRefused || fault.Kind == FindingCatalog.ClientLogin)
            && fault.Detail?.Contains($"\"{role}\"", StringComparison.Ordinal) == true
        );

    private static bool IsOfAgents(string role, CheckedMember member) =>
        role == member.Configuration.ReplicationUser.Username
        || role == member.Configuration.RewindUser.Username
        || role == member.Configuration.Superuser.Username;

    /// <remarks>The commit must not wait for a standby that can connect only after it.</remarks>
    private static string Alter(string role, IEnumerable<string> changes) =>
        $"SET synchronous_commit = local; ALTER ROLE {PostgresQueries.QuoteIdentifier(role)} "
        + string.Join(' ', changes);
}
