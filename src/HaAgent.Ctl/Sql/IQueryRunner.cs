using System.Text.Json.Nodes;

namespace HaAgent.Ctl.Sql;

/// <summary>Runs SQL on a member's PostgreSQL server for the <c>query</c> command.</summary>
/// <remarks>
/// The interface keeps Npgsql out of all other code, so that other commands do not load the Npgsql assembly.
/// </remarks>
internal interface IQueryRunner
{
    /// <summary>Opens a connection, runs the SQL and closes the connection.</summary>
    /// <exception cref="HaAgent.Ctl.Errors.CtlException">A libpq environment variable has an invalid value.</exception>
    Task<QueryOutcome> QueryAsync(SqlTarget target, string sql, CancellationToken cancellationToken);
}

/// <summary>The connection parameters for a query.</summary>
/// <param name="User">Defaults to <c>PGUSER</c>, and then to the operating system user.</param>
/// <param name="Password">Defaults to <c>PGPASSWORD</c>, and then to the password file.</param>
/// <param name="Database">Defaults to <c>PGDATABASE</c>, and then to the user name.</param>
/// <param name="ExpectedInRecovery">
/// The required result of <c>pg_is_in_recovery()</c>, or null to skip that check.
/// </param>
internal sealed record SqlTarget(
    string Host,
    int Port,
    string? User,
    string? Password,
    string? Database,
    bool? ExpectedInRecovery
)
{
    /// <summary>The TLS and GSS options of a configured user, by libpq keyword; null for any other user.</summary>
    public IReadOnlyDictionary<string, string>? Options { get; init; }

    public override string ToString() => $"{User}@{Host}:{Port}/{Database}"; // without the password
}

/// <summary>The outcome of a query.</summary>
internal abstract record QueryOutcome
{
    private QueryOutcome() { }

    /// <summary>The result set. <see cref="Columns"/> is empty if the statement returns no result set.</summary>
    public sealed record Rows(string[] Columns, IReadOnlyList<JsonNode?[]> Values) : QueryOutcome;

    /// <summary>The server is a primary but a standby was requested, or vice versa.</summary>
    public sealed record WrongRole : QueryOutcome;

    /// <summary>The connection or the statement failed.</summary>
    /// <param name="Reason">
    /// The SQLSTATE if the server rejected the statement; otherwise a one-line error message.
    /// </param>
    public sealed record Failed(string Reason) : QueryOutcome
    {
        /// <summary>The description of the error.</summary>
        public string Message { get; init; } = Reason.TrimEnd();
    }
}
