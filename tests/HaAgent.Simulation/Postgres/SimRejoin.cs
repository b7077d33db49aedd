using System.Collections.Immutable;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Simulation.Postgres;

/// <summary>
/// The agent's jobs for rejoining the leader: reading pg_control, comparing timelines, copying slots, and rewinding.
/// </summary>
internal sealed class SimRejoin(AgentSide side, SimBoard board, SqlWork sql, SimCreation tools)
{
    private static readonly TimeSpan Within = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LeaderAnswersWithin = TimeSpan.FromSeconds(5);

    private SimDirectory Directory => side.Server.Directory;

    public async Task<ControlFacts?> ReadControlAsync()
    {
        await side.Disk().ConfigureAwait(false);
        await side.Milliseconds(5, 40).ConfigureAwait(false);
        if (Directory.Content != DirectoryContent.Initialized)
        {
            return null;
        }

        var checkpoint = Directory.Checkpoint!;
        var isDown = Directory.State == ControlState.ShutDown;
        var finalPosition = side.Server.ShutdownSwitch.IsKnown ? side.Server.ShutdownSwitch : checkpoint.At;
        return new(
            Directory.SystemIdentifier,
            Directory.State,
            checkpoint.Position,
            isDown ? finalPosition : Lsn.Unknown,
            Directory.MinimumRecoveryEnd is { } minimum ? new(minimum.Branch.Number, minimum.At) : WalPosition.Unknown,
            isDown ? checkpoint.End : Lsn.Unknown,
            ChecksumsOrHints: true
        );
    }

    public async Task<HistoryFile?> ReadHistoryAsync(Timeline timeline)
    {
        await side.Hop().ConfigureAwait(false);
        await side.Disk().ConfigureAwait(false);
        for (var at = Directory.Branch; at is not null; at = at.Parent)
        {
            if (at.Number == timeline)
            {
                var modified = new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero) + at.CreatedAt;
                return timeline.Value <= 1 ? null : new(at.History(), modified);
            }
        }

        return null;
    }

    public async Task<DivergenceFacts> CompareAsync(Upstream leader, CancellationToken stop)
    {
        await side.Hop().ConfigureAwait(false);
        var facts = await LocalAsync(stop).ConfigureAwait(false);
        var problem = await sql.RemoteAsync(
                leader.ConnUrl,
                Within,
                run =>
                {
                    var there = run.Server.Directory;
                    var branch = there.Branch!;
                    facts = run.IsInRecovery
                        ? facts with
                        {
                            LeaderInRecovery = true,
                            Unknown = $"{leader.Name} is still in recovery",
                        }
                        : facts with
                        {
                            LeaderSystemIdentifier = there.SystemIdentifier,
                            LeaderTimeline = branch.Number,
                            LeaderHistory = branch.History(),
                            IsSameTimeline = IsSameTimeline(facts.Local, there),
                        };
                },
                stop
            )
            .ConfigureAwait(false);
        return problem is null ? facts : new() { Unknown = problem };
    }

    /// <remarks>Catalog rows are not simulated, so each slot reports a constant <c>catalog_xmin</c>.</remarks>
    public async Task<LeaderSlots> AskSlotsAsync(
        Upstream leader,
        string own,
        ImmutableArray<PermanentSlot> slots,
        CancellationToken stop
    )
    {
        await side.Hop().ConfigureAwait(false);
        var answer = LeaderSlots.Unknown("");
        var problem = await sql.RemoteAsync(
                leader.ConnUrl,
                Within,
                run => answer = ReadLeaderSlots(run, own, slots),
                stop
            )
            .ConfigureAwait(false);
        return problem is null ? answer : LeaderSlots.Unknown(problem);
    }

    private LeaderSlots ReadLeaderSlots(ServerRun run, string ownSlotName, ImmutableArray<PermanentSlot> slots)
    {
        var there = run.Server.Directory;
        var oldestAvailable = Lsn.Min(Directory.Oldest, there.Oldest);
        var logicalSlots = slots
            .Select(slot => there.Slots.GetValueOrDefault(slot.Name))
            .OfType<SimSlot>()
            .Where(slot => !slot.IsPhysical)
            .Select(slot => new LeaderSlot(slot.Name, 1, slot.Restart < oldestAvailable ? "its WAL was removed" : ""));
        return new LeaderSlots(
            "",
            run.IsInRecovery ? [] : [.. logicalSlots],
            there.Slots.ContainsKey(ownSlotName) ? 1 : null
        );
    }

    public async Task<SlotWalFetch> FetchSlotWalAsync(Upstream leader, string name, CancellationToken stop)
    {
        await side.Hop().ConfigureAwait(false);
        var oldestThere = Lsn.Unknown;
        var problem = await sql.RemoteAsync(
                leader.ConnUrl,
                Within,
                run => oldestThere = run.Server.Directory.Oldest,
                stop
            )
            .ConfigureAwait(false);
        if (
            problem is not null
            || side.Process is ServerProcess.None
            || !Directory.Slots.TryGetValue(name, out var slot)
        )
        {
            return new(SlotWalState.Unknown, problem ?? "");
        }

        if (slot.Restart < Lsn.Min(Directory.Oldest, oldestThere))
        {
            return new(SlotWalState.Unavailable, "its WAL was removed");
        }

        Directory.Oldest = Lsn.Min(Directory.Oldest, slot.Restart);
        return new(SlotWalState.Complete);
    }

    /// <returns>An error message, or null on success.</returns>
    public async Task<string?> CopySlotsAsync(
        Upstream leader,
        ImmutableArray<PermanentSlot> slots,
        CancellationToken stop
    )
    {
        if (side.Process is not ServerProcess.None)
        {
            return "a server is running";
        }

        SimSlot[] copied = [];
        var problem = await sql.RemoteAsync(
                leader.ConnUrl,
                Within,
                run => copied = run.IsInRecovery ? [] : CopyMatchingSlots(run.Server.Directory, slots),
                stop
            )
            .ConfigureAwait(false);
        await side.Disk().ConfigureAwait(false);
        foreach (var slot in copied)
        {
            Directory.Slots[slot.Name] = slot;
            side.Server.World.Count("logical slot copied");
        }

        return problem;
    }

    private static SimSlot[] CopyMatchingSlots(SimDirectory source, ImmutableArray<PermanentSlot> slots) =>
        [
            .. source
                .Slots.Values.Where(slot =>
                    slots.Any(wanted => wanted.Name == slot.Name && wanted.Plugin == slot.Plugin)
                )
                .Select(slot => slot.Copy()),
        ];

    /// <returns>The failure that prevents a rewind, or null if the directory is ready.</returns>
    public async Task<RewindResult?> PrepareRewindAsync(CancellationToken stop)
    {
        await side.Hop().ConfigureAwait(false);
        if (side.Process is not ServerProcess.None)
        {
            return new(RewindOutcome.NotBegun, "the server is running");
        }

        if (await ReadControlAsync().ConfigureAwait(false) is not { } control)
        {
            return new(RewindOutcome.NotPossible, "the local control file cannot be read");
        }

        if (Directory.IsBroken)
        {
            return new(RewindOutcome.Failed, "an earlier rewind was interrupted");
        }

        if (!TellsItsTimeline(control))
        {
            // Ignore a failure here, because pg_rewind will report it.
            await tools.RunAsync(ended => Rewinding.Recover(side.Server, ended), stop).ConfigureAwait(false);
        }

        return null;
    }

    public async Task<RewindResult> RewindAsync(Upstream leader, CancellationToken stop)
    {
        if (await PrepareRewindAsync(stop).ConfigureAwait(false) is { } obstacle)
        {
            return obstacle;
        }

        var complaint = await tools
            .RunAsync(ended => Rewinding.Rewind(side.Server, leader.ConnUrl, ended), stop)
            .ConfigureAwait(false);
        if (complaint is null or Rewinding.NotNeeded)
        {
            return new(complaint is null ? RewindOutcome.Done : RewindOutcome.NotNeeded, "");
        }

        var isWell = false;
        await sql.RemoteAsync(leader.ConnUrl, LeaderAnswersWithin, run => isWell = !run.IsInRecovery, stop)
            .ConfigureAwait(false);
        var usable = await ReadControlAsync().ConfigureAwait(false) is not null;
        return new(isWell || !usable ? RewindOutcome.Failed : RewindOutcome.NotBegun, $"pg_rewind: {complaint}");
    }

    /// <summary>
    /// Determines whether the leader's timeline with the local ID is the same timeline. Like the real adapter, it
    /// compares the history files, then the first WAL record, and then the last WAL that both should have.
    /// </summary>
    /// <returns>Null if the available WAL does not decide it.</returns>
    private bool? IsSameTimeline(WalPosition local, SimDirectory there)
    {
        var (own, theirs, left) = (Directory.Branch, there.Branch, new Lsn(ulong.MaxValue));
        while (theirs is not null && theirs.Number != local.Timeline)
        {
            (left, theirs) = (theirs.From, theirs.Parent);
        }

        if (own is null || theirs is null || local.Timeline.Value <= 1)
        {
            return null;
        }

        own = local.Lsn.IsKnown ? own.Owner(local.Lsn) : own;
        if (own.Parent?.Number != theirs.Parent?.Number || own.From != theirs.From)
        {
            return false;
        }

        if (
            own.Beginning != theirs.Beginning
            && Directory.Oldest <= own.Beginning.From
            && there.Oldest <= theirs.Beginning.From
        )
        {
            return false;
        }

        var end = Lsn.Min(local.Lsn, left);
        if (end > there.Flushed)
        {
            return false;
        }

        return end.IsKnown && end >= there.Oldest ? there.Branch!.Includes(own.Owner(end), end, there.Flushed) : null;
    }

    private static bool TellsItsTimeline(ControlFacts control) =>
        control.State switch
        {
            ControlState.ShutDown => true,
            ControlState.ShutDownInRecovery => control.MinimumRecoveryEnd.Timeline <= control.Checkpoint.Timeline,
            _ => false,
        };

    private async Task<DivergenceFacts> LocalAsync(CancellationToken stop)
    {
        if (side.Process is ServerProcess.Running && board.Latest.Sql is SqlReading.Answered)
        {
            DivergenceFacts? running = null;
            var problem = await sql.LocalAsync(
                    Within,
                    (run, done) =>
                    {
                        var position = run.IsInRecovery ? run.Replayed : Directory.Flushed;
                        var branch = run.IsInRecovery ? Directory.Branch!.Owner(position) : Directory.Branch!;
                        running = new() { Local = new(branch.Number, position), LocalInRecovery = run.IsInRecovery };
                        done();
                    },
                    stop
                )
                .ConfigureAwait(false);
            return running ?? new() { Unknown = problem ?? "no response" };
        }

        if (await ReadControlAsync().ConfigureAwait(false) is not { } control)
        {
            return new() { Unknown = "the local control file cannot be read" };
        }

        var minimum = control.MinimumRecoveryEnd;
        return control.State switch
        {
            ControlState.ShutDownInRecovery
            or ControlState.InArchiveRecovery when minimum.Lsn.IsKnown && minimum.Timeline.IsKnown => new()
            {
                Local = minimum,
                LocalInRecovery = true,
            },
            ControlState.ShutDownInRecovery or ControlState.InArchiveRecovery or ControlState.ShutDown => new()
            {
                Local = control.Checkpoint,
                LocalEndOfCheckpoint = control.EndOfCheckpoint,
            },
            _ => new()
            {
                Local = new(Directory.Branch!.Number, Lsn.Unknown),
                Unknown = $"the local server was not shut down cleanly ({control.State})",
            },
        };
    }
}
