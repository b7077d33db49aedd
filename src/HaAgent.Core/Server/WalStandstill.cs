using HaAgent.Core.Model;

namespace HaAgent.Core.Server;

/// <summary>The WAL position of a replica, and the time of the first probe that showed it.</summary>
public sealed record WalStandstill(Lsn Position, Instant Since)
{
    internal static WalStandstill Update(WalStandstill? previous, SqlReading.Answered sql) =>
        previous?.Position == sql.Position ? previous : new(sql.Position, sql.QueriedAt);
}
