using System.Collections.Immutable;
using System.Globalization;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Sql;

namespace HaAgent.Postgres.Rejoin;

/// <summary>Asks the leader about its logical slots, and copies them. Both with the rights that <c>pg_rewind</c> needs there.</summary>
internal sealed class LogicalSlotCopy(ServerContext context)
{
    private static readonly TimeSpan Within = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan FetchTimeout = TimeSpan.FromSeconds(60);

    public async Task<LeaderSlots> AskAsync(
        Upstream leader,
        string own,
        ImmutableArray<PermanentSlot> slots,
        CancellationToken stop
    )
    {
        LeaderSlots? answer = null;
        var problem = await Steps
            .TryAsync(async () =>
            {
                var rows = await QueryAsync(
                        leader,
                        PostgresQueries.SlotsOfLeader,
                        slots.Select(slot => slot.Name).Append(own),
                        stop
                    )
                    .ConfigureAwait(false);
                var found = ImmutableArray.CreateBuilder<LeaderSlot>();
                var places = 0;
                foreach (var slot in slots)
                {
                    if (rows.Find(row => Is(row, slot)) is { } row && Xid(row[3]) is { } catalogXmin)
                    {
                        var objection = await ObjectionAsync(leader, slot, (string?)row[4], places, stop)
                            .ConfigureAwait(false);
                        places += objection is null ? 1 : 0;
                        found.Add(new(slot.Name, catalogXmin, objection ?? ""));
                    }
                }

                if (places > 0)
                {
                    // This takes a right of its own. Who lacks it must not stop its server for nothing.
                    await QueryAsync(leader, PostgresQueries.SlotFilesOfLeader, found.Select(slot => slot.Name), stop)
                        .ConfigureAwait(false);
                }

                answer = new("", found.ToImmutable(), Xid(rows.Find(row => row[0] is string name && name == own)?[3]));
                return null;
            })
            .ConfigureAwait(false);
        return answer ?? LeaderSlots.Unknown(problem ?? "");
    }

    /// <summary>No server may run here.</summary>
    public Task<StepResult> CopyAsync(Upstream leader, ImmutableArray<PermanentSlot> slots, CancellationToken stop) =>
        Steps.RunAsync(
            context,
            $"copying logical replication slots from {leader.Name} ({string.Join(", ", slots.Select(slot => slot.Name))})",
            async () =>
            {
                if (context.Postmaster.Process is not ServerProcess.None)
                {
                    return "a server is running";
                }

                var files = new SlotFiles(context.DataDirectory);
                foreach (
                    var row in await QueryAsync(
                            leader,
                            PostgresQueries.SlotFilesOfLeader,
                            slots.Select(slot => slot.Name),
                            stop
                        )
                        .ConfigureAwait(false)
                )
                {
                    if (slots.FirstOrDefault(slot => Is(row, slot)) is { } slot)
                    {
                        files.Put(slot.Name, (byte[])row[3]!); // a slot has a file
                    }
                }

                return null;
            }
        );

    /// <inheritdoc cref="IPostgresServer.FetchSlotWalAsync"/>
    public async Task<SlotWalFetch> FetchWalAsync(Upstream leader, string slot, CancellationToken stop)
    {
        SlotWal? wal = null;
        var problem = await Steps
            .TryAsync(async () =>
            {
                if (await ReadRangeAsync(slot, stop).ConfigureAwait(false) is not var (restart, replayed))
                {
                    return null;
                }

                var session = await ConnectAsync(leader, FetchTimeout, stop).ConfigureAwait(false);
                await using (session.ConfigureAwait(false))
                {
                    wal = new(context, session, restart, replayed);
                    return await wal.FetchAsync(slot, FetchTimeout / 2).ConfigureAwait(false);
                }
            })
            .ConfigureAwait(false);
        return new(wal?.State ?? SlotWalState.Unknown, problem ?? "");
    }

    /// <returns>Null if the slot is gone or invalidated, or if replay has not reached it yet.</returns>
    private async Task<(Lsn Restart, Lsn Replayed)?> ReadRangeAsync(string slot, CancellationToken stop)
    {
        var session = await context.ConnectAsync(Within, stop).ConfigureAwait(false);
        await using (session.ConfigureAwait(false))
        {
            var rows = await session.QueryAsync(PostgresQueries.SlotRestartAndReplay, slot).ConfigureAwait(false);
            if (
                rows is not [[string from, string to]]
                || !Lsn.TryParse(from, out var restart)
                || !Lsn.TryParse(to, out var replayed)
            )
            {
                return null;
            }

            return restart <= replayed ? (restart, replayed) : null;
        }
    }

    /// <summary>PostgreSQL would not start with some of these, and of the others nobody would get a row.</summary>
    /// <param name="places">So many others are to be copied with it.</param>
    /// <returns>Null: it can be copied. Empty: it is here already.</returns>
    private async Task<string?> ObjectionAsync(
        Upstream leader,
        PermanentSlot slot,
        string? restart,
        int places,
        CancellationToken stop
    )
    {
        if (context.Configuration.Parameters(isPrimary: false).GetValueOrDefault("wal_level") != "logical")
        {
            return "wal_level is not logical in the configuration";
        }

        return await Steps
            .TryAsync(async () =>
            {
                var session = await context.ConnectAsync(Within, stop).ConfigureAwait(false);
                await using (session.ConfigureAwait(false))
                {
                    var rows = await session.QueryAsync(PostgresQueries.RoomForSlot, slot.Name).ConfigureAwait(false);
                    if (rows is not [[false, int room, string replay]])
                    {
                        return "";
                    }

                    if (room <= places)
                    {
                        return "max_replication_slots is used up";
                    }

                    if (!Lsn.TryParse(restart, out var from) || !Lsn.TryParse(replay, out var replayed))
                    {
                        return "the slot of the primary has lost its WAL";
                    }

                    if (await WalObjectionAsync(leader, from, replayed, stop).ConfigureAwait(false) is { } objection)
                    {
                        return objection;
                    }

                    await session.ExecuteAsync(PostgresQueries.Load(slot.Plugin!)).ConfigureAwait(false); // a logical slot has one
                    return null;
                }
            })
            .ConfigureAwait(false);
    }

    /// <summary>A copy costs a restart, so check first that its WAL could be fetched afterwards.</summary>
    private async Task<string?> WalObjectionAsync(Upstream leader, Lsn restart, Lsn replayed, CancellationToken stop)
    {
        var session = await ConnectAsync(leader, Within, stop).ConfigureAwait(false);
        await using (session.ConfigureAwait(false))
        {
            var wal = new SlotWal(context, session, restart, replayed);
            return (await wal.FindGapAsync().ConfigureAwait(false)).Problem;
        }
    }

    private Task<SqlSession> ConnectAsync(Upstream leader, TimeSpan timeout, CancellationToken stop)
    {
        if (!UpstreamAddress.TryParse(leader.ConnUrl, out var address))
        {
            throw new FormatException($"the conn_url of {leader.Name} is '{leader.ConnUrl}'");
        }

        return SqlSession.OpenAsync(context.Connections.ForRewind(address), context.Clock, timeout, stop);
    }

    private async Task<List<object?[]>> QueryAsync(
        Upstream leader,
        string query,
        IEnumerable<string> names,
        CancellationToken stop
    )
    {
        var session = await ConnectAsync(leader, Within, stop).ConfigureAwait(false);
        await using (session.ConfigureAwait(false))
        {
            return await session.QueryAsync(query, string.Join(',', names)).ConfigureAwait(false);
        }
    }

    private static bool Is(object?[] row, PermanentSlot slot) =>
        (slot.Name, slot.Database, slot.Plugin) == ((string?)row[0], (string?)row[1], (string?)row[2]);

    private static uint? Xid(object? text) =>
        text is string number ? uint.Parse(number, CultureInfo.InvariantCulture) : null;
}
