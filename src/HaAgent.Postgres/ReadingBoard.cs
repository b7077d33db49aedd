using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Postgres;

/// <summary>
/// Holds the latest <see cref="PostgresReading"/>, which several probes update. Reading it never blocks.
/// </summary>
internal sealed class ReadingBoard
{
    private readonly Lock _gate = new();
    private volatile PostgresReading _latest = PostgresReading.Nothing;

    /// <summary>
    /// Raised when a reading changes in more than its times and LSNs. Handlers run on the updating thread, outside the
    /// lock.
    /// </summary>
    /// <remarks>
    /// LSNs change constantly on a busy server. If they counted as a change, every probe would wake the event loop,
    /// which would start the next probe.
    /// </remarks>
    public event Action? Changed;

    public PostgresReading Latest => _latest;

    public void Post(Func<PostgresReading, PostgresReading> change)
    {
        bool matters;
        lock (_gate)
        {
            var before = _latest;
            var after = change(before);
            _latest = after;
            matters = Matters(before, after);
        }

        if (matters)
        {
            Changed?.Invoke();
        }
    }

    /// <summary>Stores a probe result, unless the server has exited or a newer result has already arrived.</summary>
    /// <param name="version">The server's <c>server_version_num</c>, or 0 to keep the previous value.</param>
    public void PostSql(SqlReading sql, int version) =>
        Post(before =>
        {
            if (!before.IsRunning || Dated(sql) < Dated(before.Sql))
            {
                return before;
            }

            return before with
            {
                Sql = sql,
                ServerVersion = version == 0 ? before.ServerVersion : version,
            };
        });

    internal static bool Matters(PostgresReading before, PostgresReading after) =>
        !Equals(before.Directory, after.Directory)
        || !Equals(before.Process, after.Process)
        || before.ServerVersion != after.ServerVersion
        || !Equals(Timeless(before.Sql), Timeless(after.Sql))
        || !Names(before.Sql).SequenceEqual(Names(after.Sql));

    private static Instant? Dated(SqlReading sql) =>
        sql switch
        {
            SqlReading.Answered answered => answered.AskedAt,
            SqlReading.Rejecting rejecting => rejecting.AskedAt,
            _ => null,
        };

    private static SqlReading Timeless(SqlReading sql) =>
        sql switch
        {
            SqlReading.Answered answered => answered with
            {
                AskedAt = Instant.Zero,
                Flushed = Lsn.Unknown,
                Received = Lsn.Unknown,
                Replayed = Lsn.Unknown,
                LatestEnd = Lsn.Unknown,
                ReplayedAt = null,
                WalSenders = [],
                Slots = [],
            },
            SqlReading.Rejecting => new SqlReading.Rejecting(Instant.Zero),
            _ => new SqlReading.Unknown(""),
        };

    /// <summary>
    /// Returns comparable keys for the walsenders and slots. Record equality would compare their arrays by reference.
    /// </summary>
    private static IEnumerable<string> Names(SqlReading sql) =>
        sql is not SqlReading.Answered answered
            ? []
            :
            [
                .. answered
                    .WalSenders.Select(sender =>
                        $"{sender.ApplicationName}/{sender.State}/{sender.SyncState}/{sender.Slot}"
                    )
                    .Order(StringComparer.Ordinal),
                .. answered
                    .Slots.Select(slot => $"{slot.Name}/{slot.Active}/{slot.IsLost}")
                    .Order(StringComparer.Ordinal),
            ];
}
