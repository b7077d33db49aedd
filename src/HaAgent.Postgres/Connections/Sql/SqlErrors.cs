using HaAgent.Model.Formats;
using Npgsql;

namespace HaAgent.Postgres.Connections.Sql;

/// <summary>Formats the error of a session as one line.</summary>
internal static class SqlErrors
{
    public static string Describe(Exception e) =>
        e switch
        {
            PostgresException server => $"{server.SqlState}: {server.MessageText}",
            not NpgsqlException => e.Message,
            _ when TlsErrorText.TryDescribe(e) is { } tlsError => $"TLS failed: {tlsError}",
            _ when e.GetBaseException().Message is var cause && cause != e.Message => $"{e.Message} ({cause})",
            _ => e.Message,
        };
}
