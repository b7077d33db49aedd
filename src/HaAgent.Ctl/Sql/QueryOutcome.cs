using System.Text.Json.Nodes;

namespace HaAgent.Ctl.Sql;

/// <summary>The outcome of a query.</summary>
internal closed record QueryOutcome
{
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
