using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.State.Server;

/// <summary>A replica's current WAL position, and when a probe first showed that position.</summary>
public sealed record LastWalChange(Lsn Position, Instant Since)
{
    internal static LastWalChange Update(LastWalChange? previous, SqlReading.Answered sql) =>
        previous?.Position == sql.Position ? previous : new(sql.Position, sql.QueriedAt);
}
