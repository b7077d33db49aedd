using System.Collections.Immutable;
using System.Globalization;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Sql;

namespace HaAgent.Postgres.Rejoin;

/// <summary>
/// Queries the leader's logical replication slots and copies them to this replica. Connects as the rewind user, whose
/// privileges are sufficient for both.
/// </summary>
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
        var problem = await Steps.TryAsync(async () =>
        {
            answer = await ReadLeaderSlotsAsync(leader, own, slots, stop);
            return null;
        });
        return answer ?? LeaderSlots.Unknown(problem ?? "");
    }

    /// <summary>Copies the leader's slot files into <c>pg_replslot</c>. The local server must be stopped.</summary>
    public Task<StepResult> CopyAsync(Upstream leader, ImmutableArray<PermanentSlot> slots, CancellationToken stop) =>
        Steps.RunAsync(
            context,
            $"copying logical replication slots from {leader.Name} ({string.Join(", ", slots.Select(slot => slot.Name))})",
            () => CopySlotFilesAsync(leader, slots, stop)
        );

    /// <inheritdoc cref="IPostgresServer.FetchSlotWalAsync"/>
    public async Task<SlotWalFetch> FetchWalAsync(Upstream leader, string slot, CancellationToken stop)
    {
        SlotWal? wal = null;
        var problem = await Steps.TryAsync(async () =>
        {
            if (await ReadRangeAsync(slot, stop) is not var (restart, replayed))
            {
                return null;
            }

            await using var session = await ConnectAsync(leader, FetchTimeout, stop);
            wal = new SlotWal(context, session, restart, replayed);
            return await wal.FetchAsync(slot, FetchTimeout / 2);
        });
        return new SlotWalFetch(wal?.State ?? SlotWalState.Unknown, problem ?? "");
    }

    private async Task<LeaderSlots> ReadLeaderSlotsAsync(
        Upstream leader,
        string own,
        ImmutableArray<PermanentSlot> slots,
        CancellationToken stop
    )
    {
        var names = slots.Select(slot => slot.Name).Append(own);
        var rows = await QueryAsync(leader, PostgresQueries.SlotsOfLeader, names, stop);
        var found = ImmutableArray.CreateBuilder<LeaderSlot>();
        var places = 0;
        foreach (var slot in slots)
        {
            if (rows.Find(row => Is(row, slot)) is { } row && Xid(row[3]) is { } catalogXmin)
            {
                var objection = await ObjectionAsync(leader, slot, (string?)row[4], places, stop);
                places += objection is null ? 1 : 0;
                found.Add(new LeaderSlot(slot.Name, catalogXmin, objection ?? ""));
            }
        }

        if (places > 0)
        {
            // Reading the slot files needs a separate privilege. Test it before the server is stopped for the copy.
            await QueryAsync(leader, PostgresQueries.SlotFilesOfLeader, found.Select(slot => slot.Name), stop);
        }

        var memberSlotRow = rows.Find(row => row[0] is string name && name == own);
        return new LeaderSlots("", found.ToImmutable(), Xid(memberSlotRow?[3]));
    }

    private async Task<string?> CopySlotFilesAsync(
        Upstream leader,
        ImmutableArray<PermanentSlot> slots,
        CancellationToken stop
    )
    {
        if (context.Postmaster.Process is not ServerProcess.None)
        {
            return "a server is running";
        }

        var files = new SlotFiles(context.DataDirectory);
        var rows = await QueryAsync(leader, PostgresQueries.SlotFilesOfLeader, slots.Select(slot => slot.Name), stop);
        foreach (var row in rows)
        {
            if (slots.FirstOrDefault(slot => Is(row, slot)) is { } slot)
            {
                files.Put(slot.Name, (byte[])row[3]!);
            }
        }

        return null;
    }

    /// <returns>Null if the slot is gone or invalidated, or if replay has not reached it yet.</returns>
    private async Task<(Lsn Restart, Lsn Replayed)?> ReadRangeAsync(string slot, CancellationToken stop)
    {
        await using var session = await context.ConnectAsync(Within, stop);
        var rows = await session.QueryAsync(PostgresQueries.SlotRestartAndReplay, slot);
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

    /// <summary>
    /// Checks for conditions under which a copied slot would prevent PostgreSQL from starting, or could not be decoded
    /// from.
    /// </summary>
    /// <param name="places">The number of other slots that will be copied along with this one.</param>
    /// <returns>Null if the slot can be copied, an empty string if it already exists, otherwise the reason.</returns>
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

        return await Steps.TryAsync(() => ValidateOnLocalServerAsync(leader, slot, restart, places, stop));
    }

    private async Task<string?> ValidateOnLocalServerAsync(
        Upstream leader,
        PermanentSlot slot,
        string? restart,
        int places,
        CancellationToken stop
    )
    {
        await using var session = await context.ConnectAsync(Within, stop);
        var rows = await session.QueryAsync(PostgresQueries.RoomForSlot, slot.Name);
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

        if (await WalObjectionAsync(leader, from, replayed, stop) is { } objection)
        {
            return objection;
        }

        // Fails if the output plugin is not installed on this host.
        await session.ExecuteAsync(PostgresQueries.Load(slot.Plugin!));
        return null;
    }

    /// <summary>Copying a slot requires a restart, so check first that its WAL could be fetched afterwards.</summary>
    private async Task<string?> WalObjectionAsync(Upstream leader, Lsn restart, Lsn replayed, CancellationToken stop)
    {
        await using var session = await ConnectAsync(leader, Within, stop);
        var wal = new SlotWal(context, session, restart, replayed);
        return (await wal.FindGapAsync()).Problem;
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
        await using var session = await ConnectAsync(leader, Within, stop);
        return await session.QueryAsync(query, string.Join(',', names));
    }

    private static bool Is(object?[] row, PermanentSlot slot) =>
        (slot.Name, slot.Database, slot.Plugin) == ((string?)row[0], (string?)row[1], (string?)row[2]);

    private static uint? Xid(object? text) =>
        text is string number ? uint.Parse(number, CultureInfo.InvariantCulture) : null;
}
