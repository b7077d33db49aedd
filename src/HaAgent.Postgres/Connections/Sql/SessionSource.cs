using HaAgent.Platform.Logins;
using Npgsql;

namespace HaAgent.Postgres.Connections.Sql;

/// <summary>Describes how a <see cref="SqlSession"/> connects to a server.</summary>
/// <param name="Create">Creates the data source, which the session disposes.</param>
internal sealed record SessionSource(Func<LoginSource> Create)
{
    /// <summary>
    /// The startup options that the data source sends, which a tool can use for the same server and user. Empty if it
    /// sends none.
    /// </summary>
    public string StartupOptions { get; init; } = "";

    /// <summary>Whether the data source opens a replication connection. See <see cref="WalSenderQuery"/>.</summary>
    public bool IsWalSender { get; init; }

    /// <summary>
    /// Returns the settings to apply in each transaction, or is null if the startup options are known to be in effect.
    /// </summary>
    /// <remarks>
    /// A connection pooler may ignore startup options, may run each transaction in a different backend, and would pass
    /// a session-level setting on to its other clients.
    /// </remarks>
    public Func<NpgsqlConnection, SessionSettings>? GetTransactionSettings { get; init; }

    /// <summary>Returns the source to try after the server has refused the connection, or null to give up.</summary>
    public Func<PostgresException, SessionSource?> GetFallback { get; init; } = _ => null;
}
