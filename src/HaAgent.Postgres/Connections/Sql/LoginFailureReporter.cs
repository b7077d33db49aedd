using HaAgent.Model.Values;
using Npgsql;

namespace HaAgent.Postgres.Connections.Sql;

/// <summary>
/// Logs that the local server rejects the agent's login. Every probe fails in the same way, so the message is repeated
/// at most once a minute.
/// </summary>
/// <param name="log">Writes the log message, given the server's error text.</param>
internal sealed class LoginFailureReporter(Action<string> log, TimeProvider clock)
{
    /// <summary>PostgreSQL documentation, "Error Codes": class 28, Invalid Authorization Specification.</summary>
    private const string AuthorizationErrorClass = "28";

    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private Instant _suppressUntil = Instant.Zero;

    public static bool IsLoginFailure(PostgresException e) =>
        e.SqlState.StartsWith(AuthorizationErrorClass, StringComparison.Ordinal);

    public void ReportFailure(PostgresException e)
    {
        var now = Instant.Now(clock);
        lock (_gate)
        {
            if (now < _suppressUntil)
            {
                return;
            }

            _suppressUntil = now + LogInterval;
        }

        log(SqlErrors.Describe(e));
    }

    /// <summary>Resets the rate limit, so that the next failure is logged immediately.</summary>
    public void ReportSuccess()
    {
        lock (_gate)
        {
            _suppressUntil = Instant.Zero;
        }
    }
}
