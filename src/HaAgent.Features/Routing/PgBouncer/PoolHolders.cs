using HaAgent.Model.Findings;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Server.Monitoring;
using Npgsql;

namespace HaAgent.Features.Routing.PgBouncer;

/// <summary>Names the sessions of the local server that hold the connections of an exhausted pool.</summary>
internal sealed class PoolHolders(RoutineSessions sessions, AdviceCommands commands)
{
    private const int MaxNamed = 5;
    private const string Since = "COALESCE(xact_start, state_change)";

    /// <remarks>Ending a session that waits for a standby would not roll back its transaction.</remarks>
    private const string Query = $"""
        SELECT pid::int8,
               format('%s, %s, age %s', {PostgresQueries.SessionName}, state, date_trunc('second', now() - {Since})),
               format('application "%s": %s', application_name, left({PostgresQueries.QueryStart}, 100)),
               {Since} < cutoff AND wait_event IS DISTINCT FROM 'SyncRep', state ~ '^idle',
               to_char(cutoff, 'YYYY-MM-DD HH24:MI:SSOF')
          FROM pg_stat_activity a, date_trunc('second', now() - interval '3 s') AS cutoff
         WHERE pid = ANY (string_to_array($1::text, ',')::int[]) ORDER BY {Since}
        """;

    /// <summary>Returns the finding with the oldest sessions, and with a command that frees the pool.</summary>
    public async Task<Finding> AddToAsync(Finding finding, IReadOnlyList<(int Pid, string Client)> holders)
    {
        var pids = string.Join(',', holders.Select(holder => holder.Pid));
        List<object?[]> rows;
        try
        {
            rows = await sessions.InspectAsync(session => session.QueryAsync(Query, pids));
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            return finding with { Evidence = $"{finding.Evidence}; held by the processes {pids}" };
        }

        var found = rows.ConvertAll(row => new Session(
            (long)row[0]!,
            $"{row[1]}",
            $"{row[2]}",
            row[3] is true,
            row[4] is true
        ));
        if (found.Count == 0)
        {
            return finding;
        }

        var names = string.Join("; ", found.Take(MaxNamed).Select(session => session.Description));
        var details =
            from session in found.Take(MaxNamed)
            join holder in holders on session.Pid equals holder.Pid
            select $"{session.Pid}: client {holder.Client}, {session.Activity}";
        return AddRemedy(finding, found.FindAll(session => session.IsOld), cutoff: $"{rows[0][5]}") with
        {
            Evidence = $"{finding.Evidence}; held longest by {names}",
            Detail = string.Join("; ", details),
        };
    }

    /// <remarks>The cutoff spares a process that the pooler has given to another client since.</remarks>
    private Finding AddRemedy(Finding finding, List<Session> old, string cutoff)
    {
        if (old.Count == 0)
        {
            return finding;
        }

        var idle = old.FindAll(session => session.IsIdle);
        var (ended, kind) = idle.Count > 0 ? (idle, "idle") : (old, "long-running");
        var pids = string.Join(", ", ended.Select(session => session.Pid));
        return finding with
        {
            Advice = $"The command ends the {kind} sessions, which rolls back their transactions. {finding.Advice}",
            Command = commands.Query(
                $"{AdviceCommands.SafeSearchPath} SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE pid IN ({pids}) AND {Since} < $${cutoff}$$"
            ),
        };
    }

    private sealed record Session(long Pid, string Description, string Activity, bool IsOld, bool IsIdle);
}
