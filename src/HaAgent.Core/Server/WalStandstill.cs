using HaAgent.Core.Model;

namespace HaAgent.Core.Server;

/// <summary>The WAL position of a replica, and the time of the first probe that showed it.</summary>
public sealed record WalStandstill(Lsn Position, Instant Since)
{
    internal static WalStandstill After(WalStandstill? before, SqlReading.Answered sql) =>
        before?.Position == sql.Position ? before : new(sql.Position, sql.AskedAt);
}
