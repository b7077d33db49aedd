using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.PostgresAdapter;

/// <summary>
/// Reads the local WAL position and timeline history, and compares them with the leader's.
/// </summary>
internal sealed class SimTimelineReader(SimAdapterContext context, SimReadingCache cache, SimSqlRunner sql)
{
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(10);

    private SimDirectory Directory => context.Server.Directory;

    public async Task<ControlFacts?> ReadControlAsync()
    {
        await context.WaitForDiskAsync().ConfigureAwait(false);
        await context.RandomDelayAsync(5, 40).ConfigureAwait(false);
        if (Directory.Content != DirectoryContent.Initialized)
        {
            return null;
        }

        var checkpoint = Directory.Checkpoint!;
        var isShutDown = Directory.State == ControlState.ShutDown;
        var finalPosition = context.Server.ShutdownSwitchLsn.IsKnown ? context.Server.ShutdownSwitchLsn : checkpoint.At;
        return new(
            Directory.SystemIdentifier,
            Directory.State,
            checkpoint.Position,
            isShutDown ? finalPosition : Lsn.Unknown,
            Directory.MinimumRecoveryEnd is { } minimum
                ? new(minimum.Branch.TimelineId, minimum.At)
                : WalPosition.Unknown,
            isShutDown ? checkpoint.End : Lsn.Unknown,
            HasChecksumsOrWalLogHints: true
        );
    }

    public async Task<HistoryFile?> ReadHistoryAsync(Timeline timeline)
    {
        await context.SwitchToThreadPoolAsync().ConfigureAwait(false);
        await context.WaitForDiskAsync().ConfigureAwait(false);
        for (var ancestor = Directory.Branch; ancestor is not null; ancestor = ancestor.Parent)
        {
            if (ancestor.TimelineId == timeline)
            {
                var modified = SimProbeQuery.Epoch + ancestor.CreatedAt;
                return timeline.Value <= 1 ? null : new(ancestor.BuildHistoryFile(), modified);
            }
        }

        return null;
    }

    public async Task<DivergenceFacts> CollectDivergenceFactsAsync(Upstream leader, CancellationToken cancellationToken)
    {
        await context.SwitchToThreadPoolAsync().ConfigureAwait(false);
        var facts = await ReadLocalPositionAsync(cancellationToken).ConfigureAwait(false);
        var problem = await sql.RunRemoteAsync(
                leader.ConnUrl,
                QueryTimeout,
                instance => facts = AddLeaderFacts(facts, leader, instance),
                cancellationToken
            )
            .ConfigureAwait(false);
        return problem is null ? facts : new() { Error = problem.Text };
    }

    private DivergenceFacts AddLeaderFacts(DivergenceFacts facts, Upstream leader, SimServerInstance instance)
    {
        if (instance.IsInRecovery)
        {
            return facts with { LeaderInRecovery = true, Error = $"{leader.Name} is still in recovery" };
        }

        var leaderDirectory = instance.Server.Directory;
        facts = facts with { LeaderSystemIdentifier = leaderDirectory.SystemIdentifier };
        var localIdentifier = (cache.Latest.Directory as DataDirectory.Initialized)?.SystemIdentifier;
        if (localIdentifier is not null && localIdentifier != leaderDirectory.SystemIdentifier)
        {
            return facts with { Error = $"{leader.Name} belongs to another cluster" };
        }

        var branch = leaderDirectory.Branch!;
        return facts with
        {
            LeaderTimeline = branch.TimelineId,
            LeaderOldestLsn = leaderDirectory.OldestLsn,
            KnowsAbandonedTimeline =
                Directory.Branch is { } target
                && target.TimelineId > facts.Local.Timeline
                && target.TimelineId < branch.TimelineId
                && branch.BuildHistoryFile().All(line => line.ParentTimeline != target.TimelineId),
            LeaderHistory = branch.BuildHistoryFile(),
            IsSameTimeline = IsSameTimeline(facts.Local, leaderDirectory),
        };
    }

    /// <summary>
    /// Determines whether the local timeline and the leader's timeline with the same ID are really the same. Like the
    /// real adapter, this compares the history files, then the first WAL record, and then the last WAL that both
    /// servers should have.
    /// </summary>
    /// <returns>Null if the available WAL is not enough to decide.</returns>
    private bool? IsSameTimeline(WalPosition local, SimDirectory leaderDirectory)
    {
        var own = Directory.Branch;
        var leaderBranch = leaderDirectory.Branch;
        var switchPoint = new Lsn(ulong.MaxValue);
        while (leaderBranch is not null && leaderBranch.TimelineId != local.Timeline)
        {
            switchPoint = leaderBranch.StartLsn;
            leaderBranch = leaderBranch.Parent;
        }

        if (own is null || leaderBranch is null || local.Timeline.Value <= 1)
        {
            return null;
        }

        own = local.Lsn.IsKnown ? own.FindBranchAt(local.Lsn) : own;

        // A history file shows where a timeline began, but not where a reverted server continued it.
        var ownStart = own.TimelineStart;
        var leaderStart = leaderBranch.TimelineStart;
        if (ownStart.Parent?.TimelineId != leaderStart.Parent?.TimelineId || ownStart.StartLsn != leaderStart.StartLsn)
        {
            return false;
        }

        if (
            ownStart != leaderStart
            && Directory.OldestLsn <= ownStart.StartLsn
            && leaderDirectory.OldestLsn <= leaderStart.StartLsn
        )
        {
            return false;
        }

        var end = Lsn.Min(local.Lsn, switchPoint);
        if (end > leaderDirectory.Flushed)
        {
            return false;
        }

        return end.IsKnown && end >= leaderDirectory.OldestLsn
            ? leaderDirectory.Branch!.Includes(own.FindBranchAt(end), end, leaderDirectory.Flushed)
            : null;
    }

    private async Task<DivergenceFacts> ReadLocalPositionAsync(CancellationToken cancellationToken)
    {
        if (context.Process is ServerProcess.Running && cache.Latest.Sql is SqlReading.Answered)
        {
            DivergenceFacts? running = null;
            var problem = await sql.RunLocalAsync(
                    QueryTimeout,
                    (instance, done) =>
                    {
                        var position = instance.IsInRecovery ? instance.Replayed : Directory.Flushed;
                        var branch = instance.IsInRecovery
                            ? Directory.Branch!.FindBranchAt(position)
                            : Directory.Branch!;
                        running = new()
                        {
                            Local = new(branch.TimelineId, position),
                            LocalInRecovery = instance.IsInRecovery,
                        };
                        done();
                    },
                    cancellationToken
                )
                .ConfigureAwait(false);
            return running ?? new() { Error = problem?.Text ?? "no response" };
        }

        if (await ReadControlAsync().ConfigureAwait(false) is not { } control)
        {
            return new() { Error = "the local control file cannot be read" };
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
            _ when Directory.HasBackupLabel => new() { Local = control.Checkpoint, LocalInRecovery = true },
            ControlState.ShutDownInRecovery or ControlState.InArchiveRecovery or ControlState.ShutDown => new()
            {
                Local = control.Checkpoint,
                LocalEndOfCheckpoint = control.EndOfCheckpoint,
            },
            _ => new()
            {
                Local = new(Directory.Branch!.TimelineId, Lsn.Unknown),
                Error = $"the local server was not shut down cleanly ({control.State})",
            },
        };
    }
}
