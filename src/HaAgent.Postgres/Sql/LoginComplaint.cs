using HaAgent.Core.Model;
using Npgsql;

namespace HaAgent.Postgres.Sql;

/// <summary>
/// Logs that the local server rejects the agent's login. Every probe fails in the same way, so the message is repeated
/// at most once a minute.
/// </summary>
/// <param name="say">Writes the log message, given the server's error text.</param>
internal sealed class LoginComplaint(Action<string> say, TimeProvider clock)
{
    /// <summary>PostgreSQL documentation, "Error Codes": class 28, Invalid Authorization Specification.</summary>
    private const string RefusedClass = "28";

    private static readonly TimeSpan Pace = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private Instant _quietUntil = Instant.Zero;

    public static bool IsRefusal(PostgresException e) => e.SqlState.StartsWith(RefusedClass, StringComparison.Ordinal);

    public void Refused(PostgresException e)
    {
        var now = Instant.Now(clock);
        lock (_gate)
        {
            if (now < _quietUntil)
            {
                return;
            }

            _quietUntil = now + Pace;
        }

        say(SqlErrors.Describe(e));
    }

    /// <summary>Resets the rate limit, so that the next failure is logged immediately.</summary>
    public void LetIn()
    {
        lock (_gate)
        {
            _quietUntil = Instant.Zero;
        }
    }
}
