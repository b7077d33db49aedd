using HaAgent.Model.Findings;
using HaAgent.Postgres.Connections.Sql;

namespace HaAgent.Features.Health.Server;

/// <summary>Finds the attributes of roles that make logins fail.</summary>
internal static class RoleChecks
{
    public static readonly SqlCheck ExpiredPasswords = new(
        FindingCatalog.PasswordExpired,
        """
        SELECT rolname::text, rolvaliduntil::text FROM pg_authid
         WHERE rolcanlogin AND rolpassword IS NOT NULL AND rolvaliduntil < now()
         ORDER BY rolreplication DESC, pg_authid.rolvaliduntil DESC
        """,
        (row, member) =>
            FindingCatalog.PasswordExpired.Warning(
                $"the password of the role {row[0]} has expired",
                $"VALID UNTIL {row[1]}",
                "The command makes the same password valid without a time limit. If the role is no longer used, make it NOLOGIN instead.",
                member.Commands.Query(Alter($"{row[0]}", "VALID UNTIL 'infinity'"))
            ) with
            {
                Question = GetQuestion($"{row[0]}", member),
            }
    );

    public static readonly SqlCheck MissingAttributes = new(
        FindingCatalog.RoleDisabled,
        "SELECT rolname::text, rolcanlogin, rolreplication OR rolsuper FROM pg_authid",
        (row, member) => CheckAttributes($"{row[0]}", canLogIn: row[1] is true, canReplicate: row[2] is true, member)
    );

    private static Finding? CheckAttributes(string role, bool canLogIn, bool canReplicate, CheckedMember member)
    {
        List<string> missing = [];
        if (!canLogIn && (IsOfAgents(role, member) || IsRefused(role, member)))
        {
            missing.Add("LOGIN");
        }

        if (!canReplicate && role == member.Configuration.ReplicationUser.Username)
        {
            missing.Add("REPLICATION");
        }

        if (missing.Count == 0)
        {
            return null;
        }

        // A stranger can forge a line of the log, so the log alone never leads to a command that unlocks a role.
        var finding = FindingCatalog.RoleDisabled.Warning(
            $"the role {role} lacks the attribute {string.Join(" and ", missing)}",
            "Grant it with ALTER ROLE, unless the role was locked on purpose.",
            IsOfAgents(role, member) ? member.Commands.Query(Alter(role, string.Join(' ', missing))) : null
        );
        return finding with { Question = GetQuestion(role, member) };
    }

    private static bool IsRefused(string role, CheckedMember member) =>
        member.Faults.Any(fault => fault.Detail == $"FATAL:  role \"{role}\" is not permitted to log in");

    private static bool IsOfAgents(string role, CheckedMember member) =>
        role == member.Configuration.ReplicationUser.Username
        || role == member.Configuration.RewindUser.Username
        || role == member.Configuration.Superuser.Username;

    private static Question GetQuestion(string role, CheckedMember member) =>
        IsOfAgents(role, member) ? Question.Failover : Question.Writes;

    /// <remarks>The commit must not wait for a standby that can connect only after it.</remarks>
    private static string Alter(string role, string change) =>
        $"SET synchronous_commit = local; ALTER ROLE {PostgresQueries.QuoteIdentifier(role)} {change}";
}
