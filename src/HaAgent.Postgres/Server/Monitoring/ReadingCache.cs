using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Postgres.Server.Monitoring;

/// <summary>
/// Holds the latest <see cref="PostgresReading"/>: the observed state of the data directory, the postmaster and the SQL
/// probe. Several probes update the value. Getting it never blocks.
/// </summary>
internal sealed class ReadingCache
{
    private readonly Lock _gate = new();
    private volatile PostgresReading _latest = PostgresReading.NotProbed;

    /// <summary>
    /// Raised when the reading changes in anything other than its timestamps and LSNs. Handlers run on the updating
    /// thread, outside the lock.
    /// </summary>
    /// <remarks>
    /// LSNs change constantly on a busy server. If they counted as a change, every probe would wake the event loop,
    /// which would start the next probe.
    /// </remarks>
    public event Action? Changed;

    public PostgresReading Latest => _latest;

    public void Update(Func<PostgresReading, PostgresReading> change)
    {
        bool isSignificant;
        lock (_gate)
        {
            var before = _latest;
            var after = change(before);
            _latest = after;
            isSignificant = IsSignificantChange(before, after);
        }

        if (isSignificant)
        {
            Changed?.Invoke();
        }
    }

    /// <summary>
    /// Stores a probe result, unless the server has exited or a newer result has already arrived. A result without a
    /// query time, such as a timeout, is never considered older.
    /// </summary>
    /// <param name="version">The server's <c>server_version_num</c>, or 0 to keep the previous value.</param>
    public void UpdateSql(SqlReading sql, int version) =>
        Update(before =>
        {
            if (!before.IsRunning || before.IsKilled || GetProbeTime(sql) < GetProbeTime(before.Sql))
            {
                return before;
            }

            return before with
            {
                Sql = sql,
                ServerVersion = version == 0 ? before.ServerVersion : version,
            };
        });

    internal static bool IsSignificantChange(PostgresReading before, PostgresReading after) =>
        !Equals(before.Directory, after.Directory)
        || !Equals(before.Process, after.Process)
        || before.ServerVersion != after.ServerVersion
        || before.IsKilled != after.IsKilled
        || before.Stalls.Count(stall => stall.IsReportable) != after.Stalls.Count(stall => stall.IsReportable)
        || (before.UnarchivedWalFiles == 0) != (after.UnarchivedWalFiles == 0)
        || !Equals(WithoutVolatileFields(before.Sql), WithoutVolatileFields(after.Sql))
        || !DescribeSendersAndSlots(before.Sql).SequenceEqual(DescribeSendersAndSlots(after.Sql));

    private static Instant? GetProbeTime(SqlReading sql) =>
        sql switch
        {
            SqlReading.Answered answered => answered.QueriedAt,
            SqlReading.Rejecting rejecting => rejecting.QueriedAt,
            _ => null,
        };

    private static SqlReading WithoutVolatileFields(SqlReading sql) =>
        sql switch
        {
            SqlReading.Answered answered => answered with
            {
                QueriedAt = Instant.Zero,
                Flushed = Lsn.Unknown,
                Received = Lsn.Unknown,
                Replayed = Lsn.Unknown,
                LatestEnd = Lsn.Unknown,
                ReplayedAt = null,
                NextRecord = null,
                IsWaitingToRetry = false,
                HasWaitingCommits = false,
                WalSenders = [],
                Slots = [],
                SynchronizedStandbySlots = [],
            },
            SqlReading.Rejecting => new SqlReading.Rejecting(Instant.Zero),
            _ => new SqlReading.Unknown(""),
        };

    /// <summary>
    /// Returns one string per walsender and slot, with the fields that count as a change. Record equality cannot be
    /// used, because it would compare the arrays of walsenders and slots by reference.
    /// </summary>
    private static IEnumerable<string> DescribeSendersAndSlots(SqlReading sql) =>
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
                .. answered.SynchronizedStandbySlots,
            ];
}
