using System.Collections.Immutable;
using System.Text.RegularExpressions;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Connections.Sql;
using Npgsql;
using static Npgsql.PostgresErrorCodes;

namespace HaAgent.Postgres.Replication.Slots;

/// <summary>Creates, drops and advances replication slots.</summary>
internal static partial class ReplicationSlots
{
    /// <summary>Applies as many changes as possible. A change that is already in effect counts as successful.</summary>
    /// <returns>One message that lists the error of each failed change, or null if none failed.</returns>
    public static async Task<ErrorMessage?> ChangeAsync(SqlSession session, ImmutableArray<SlotChange> changes)
    {
        var problems = new List<string>();
        foreach (var change in changes)
        {
            if (!SlotNamePattern().IsMatch(change.Name))
            {
                problems.Add($"{change.Name}: not a valid slot name");
                continue;
            }

            try
            {
                await ChangeAsync(session, change);
            }
            catch (PostgresException e) when (IsAlreadyApplied(change, e.SqlState))
            {
                // The slot to create already exists, or the slot to drop is already gone.
            }
            catch (PostgresException e)
                when (change is SlotChange.AdvanceLogical && e.SqlState is UndefinedFile or ObjectNotInPrerequisiteState
                )
            {
                // The slot's WAL is gone. Drop the slot, so that the agent later finds it missing and copies it from
                // the leader again.
                await session.ReopenIfBrokenAsync();
                await session.QueryAsync(PostgresQueries.DropSlot, change.Name);
                problems.Add($"{change.Name} was dropped and will be copied again: {SqlErrors.Describe(e)}");
            }
            catch (PostgresException e)
            {
                problems.Add($"{change.Name}: {SqlErrors.Describe(e)}");
                await session.ReopenIfBrokenAsync();
            }
        }

        return problems.Count == 0 ? null : string.Join("; ", problems);
    }

    private static Task<List<object?[]>> ChangeAsync(SqlSession session, SlotChange change) =>
        change switch
        {
            SlotChange.CreatePhysical create => session.QueryAsync(PostgresQueries.CreatePhysicalSlot, create.Name),
            SlotChange.CreateLogical create => session.QueryAsync(
                PostgresQueries.CreateLogicalSlot,
                create.Name,
                create.Plugin
            ),
            SlotChange.Drop drop => session.QueryAsync(PostgresQueries.DropSlot, drop.Name),
            SlotChange.Advance advance => session.QueryAsync(
                PostgresQueries.AdvanceSlot,
                advance.Name,
                advance.To.ToString()
            ),
            SlotChange.AdvanceLogical advance => session.QueryAsync(
                PostgresQueries.AdvanceLogicalSlot,
                advance.Name,
                advance.To.ToString()
            ),
        };

    private static bool IsAlreadyApplied(SlotChange change, string sqlState) =>
        (change is SlotChange.CreatePhysical or SlotChange.CreateLogical && sqlState == DuplicateObject)
        || (change is SlotChange.Drop && sqlState == UndefinedObject);

    [GeneratedRegex("^[a-z0-9_]{1,63}$")]
    private static partial Regex SlotNamePattern();
}
