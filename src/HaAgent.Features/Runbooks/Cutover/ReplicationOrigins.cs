using HaAgent.Postgres.Connections.Sql;

namespace HaAgent.Features.Runbooks.Cutover;

/// <summary>Finds the subscribers whose positions neither a restore nor an upgrade keeps.</summary>
internal static class ReplicationOrigins
{
    /// <summary>Returns the names of the origins that belong to other programs, such as pglogical.</summary>
    public static async Task<List<string>> ListExternalAsync(SqlSession session)
    {
        var rows = await session.QueryAsync("SELECT roname FROM pg_replication_origin WHERE roname !~ '^pg_[0-9]'");
        return rows.ConvertAll(row => $"{row[0]}");
    }
}
