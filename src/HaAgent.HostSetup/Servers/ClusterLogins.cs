using HaAgent.HostSetup.Local;
using HaAgent.Postgres.Connections.Sql;

namespace HaAgent.HostSetup.Servers;

/// <summary>The roles and the rules of <c>pg_hba.conf</c> that the commands create.</summary>
internal static class ClusterLogins
{
    /// <summary>
    /// The cluster's users need a certificate instead of a listed address, so a join changes no other host.
    /// </summary>
    private const string Method = "scram-sha-256 clientcert=verify-ca";

    private static IEnumerable<string> RewinderFunctions =>
        PostgresQueries.FunctionsUsedByRewind.Concat(SqlShell.CommitFunctions);

    /// <summary>Returns all rules of a new cluster, or those that precede the rules of an adopted server.</summary>
    public static string[] GetRules(ClusterProfile cluster)
    {
        var users = $"{(cluster.IsAdopted ? "" : "postgres,")}{cluster.Replicator},{cluster.Rewinder}";
        string[] own =
        [
            $"hostssl replication {cluster.Replicator} all {Method}",
            $"hostssl all {users} all {Method}",
            $"host all,replication {users} all reject",
        ];
        return cluster.IsAdopted ? own : ["local all all peer", .. own, "hostssl all all samenet scram-sha-256"];
    }

    /// <summary>
    /// Returns the content of a <c>pg_hba.conf</c> without the rules that need the cluster's CA or roles.
    /// </summary>
    public static string RemoveRules(ClusterProfile cluster, string content)
    {
        var own = GetRules(cluster)
            .Where(rule => cluster.IsAdopted || rule.EndsWith(Method, StringComparison.Ordinal))
            .ToList();
        return string.Join('\n', content.Split('\n').Where(line => !own.Contains(line)));
    }

    /// <summary>Creates the roles in an adopted server. In a new one, the agent does that.</summary>
    public static Task CreateAsync(ClusterProfile cluster) =>
        SqlShell
            .Local(cluster.Port)
            .QueryAsync(
                $"""
                {EnsureRole(cluster.Replicator, "LOGIN REPLICATION")};
                {EnsureRole(cluster.Rewinder, "LOGIN")};
                GRANT CONNECT ON DATABASE postgres TO {cluster.Replicator}, {cluster.Rewinder};
                GRANT EXECUTE ON FUNCTION {string.Join(", ", RewinderFunctions)} TO {cluster.Rewinder};
                """
            );

    /// <summary>Creates the application's user and its database. <c>init</c> has validated the name.</summary>
    public static Task CreateApplicationAsync(ClusterProfile cluster, string name) =>
        SqlShell
            .Local(cluster.Port)
            .QueryAsync(
                $"""
                {EnsureRole(name, "LOGIN")};
                SELECT 'CREATE DATABASE "{name}" OWNER "{name}"'
                 WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = '{name}') \gexec
                """
            );

    /// <summary>Drops the roles for replication and rewinding. PostgreSQL keeps one that owns anything.</summary>
    public static async Task DropAsync(ClusterProfile cluster)
    {
        var (_, problem) = await SqlShell
            .Local(cluster.Port)
            .TryAsync(
                $"""
                SELECT format('REVOKE CONNECT ON DATABASE postgres FROM %I', rolname),
                       format('REVOKE EXECUTE ON FUNCTION {string.Join(", ", RewinderFunctions)} FROM %I', rolname),
                       format('DROP ROLE %I', rolname)
                  FROM pg_roles WHERE rolname IN ('{cluster.Replicator}', '{cluster.Rewinder}') \gexec
                """
            );
        if (problem is not null)
        {
            Console.WriteLine($"      Drop the roles {cluster.Replicator} and {cluster.Rewinder} yourself. {problem}");
        }
    }

    private static string EnsureRole(string name, string attributes) =>
        $"""
            SELECT 'CREATE ROLE "{name}"' WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = '{name}') \gexec
            ALTER ROLE "{name}" {attributes} PASSWORD '{ClusterPasswords.CreateVerifier(ClusterPasswords.Read(name))}'
            """;
}
