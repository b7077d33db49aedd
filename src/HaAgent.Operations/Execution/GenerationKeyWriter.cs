using System.Diagnostics;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Operations;
using HaAgent.Model.Values;

namespace HaAgent.Operations.Execution;

/// <summary>Replaces the DCS keys that describe the data. The dynamic configuration is not among them.</summary>
internal sealed class GenerationKeyWriter(IDcs dcs, TimeProvider clock)
{
    private const int MaxRevokedGenerations = 10;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private Instant Deadline => Instant.Now(clock) + Timeout;

    /// <summary>Returns the keys of the old data, which a rollback writes back.</summary>
    public static GenerationKeys Read(ClusterState cluster) =>
        new(
            cluster.Initialize ?? "",
            TimelineNumbersRecord.Write(cluster.Timelines with { Highest = cluster.HighestTimeline }),
            cluster.Sync is { IsActive: true } sync ? SyncRecord.Write(sync.Leader, sync.Quorum, sync.Voters) : null,
            cluster.Status.Raw,
            cluster.Operations.State.Generation,
            cluster.Operations.State.OldDataOn
        );

    /// <summary>
    /// Returns the keys of the new data. No standby has that data yet, so <c>/sync</c> names only the leader.
    /// </summary>
    public static GenerationKeys Create(ClusterGeneration generation, bool isSynchronous) =>
        new(
            generation.SystemIdentifier,
            TimelineNumbersRecord.Write(TimelineNumbers.None with { Highest = new(generation.Timeline) }),
            isSynchronous ? SyncRecord.Write(new(generation.Leader), quorum: 0, standbys: []) : null,
            Status: null,
            generation
        );

    /// <summary>Writes the keys one at a time, for a commit or for its rollback.</summary>
    /// <returns>Null if the step must be repeated.</returns>
    /// <exception cref="StepFailedException">The DCS has refused a write.</exception>
    public async Task<StepOutcome?> WriteAsync(
        ClusterOperation operation,
        GenerationKeys keys,
        CancellationToken cancellationToken
    )
    {
        // The operation may have been aborted since the step began. Its keys must then not overwrite those of the
        // rollback.
        var cluster = (await dcs.ReadFreshAsync(Deadline, cancellationToken) as DcsReading.Available)?.Cluster;
        if (cluster is null || cluster.Operations.Last?.Current != operation.Current)
        {
            return null;
        }

        var undoesPartialCommit = operation.IsRollingBack && !operation.IsCommitted;
        foreach (var (record, value, version) in GetChanges(cluster, operation, keys))
        {
            var outcome = cluster.FindNewer(record) is null
                ? await dcs.WriteAsync(record, value, version, Deadline, cancellationToken)
                : WriteOutcome.Denied;

            // The key whose refusal has caused the rollback is refused again. If it is unchanged, that must not keep
            // the servers stopped.
            if (outcome == WriteOutcome.Denied && !(undoesPartialCommit && IsIntact(record, Read(cluster), keys)))
            {
                throw new StepFailedException(
                    $"the {record.ToString().ToLowerInvariant()} key cannot be changed: {outcome.Describe()}"
                );
            }

            if (outcome is WriteOutcome.Conflict or WriteOutcome.Unknown)
            {
                return null;
            }
        }

        return new() { Keys = keys };
    }

    /// <remarks>The versions make a delayed write fail. The leader rewrites the two keys that have none.</remarks>
    private IEnumerable<(DcsRecord Record, string? Value, DcsVersion? Version)> GetChanges(
        ClusterState cluster,
        ClusterOperation operation,
        GenerationKeys keys
    )
    {
        // A write comes first, because the deletion of the newest key would look like a rollback of the DCS.
        yield return (DcsRecord.Initialize, keys.Initialize, cluster.InitializeVersion);

        // A lost member or the archive may have the timelines of a restore that is undone, so their IDs stay reserved.
        var undoesRestore = operation is { Request.Kind: OperationKind.Restore, IsCommitted: true };
        var timelines = undoesRestore
            ? TimelineNumbersRecord.Write(TimelineNumbers.None with { Highest = cluster.HighestTimeline })
            : keys.Timelines;
        yield return (DcsRecord.Timelines, timelines, cluster.Timelines.Version);
        if (keys.Sync is not null)
        {
            yield return (DcsRecord.Sync, keys.Sync, cluster.Sync.Version);
        }

        yield return (DcsRecord.Status, keys.Status, null);

        // A restore continues the history, but its primary may have added a timeline that the rollback abandons.
        if (operation.Request.Kind == OperationKind.Upgrade || undoesRestore)
        {
            yield return (DcsRecord.History, null, null);
        }

        // The generation comes last, so that it is in force only when all other keys describe it.
        var state = cluster.Operations.State with { Generation = keys.Generation, OldDataOn = keys.OldDataOn ?? [] };

        // Revoke a generation that is undone, so that a member that returns with its data stays stopped.
        if (operation.GetOutcome(StepAction.Commit)?.Keys?.Generation is { } undone && !state.IsRevoked(undone.Number))
        {
            state = state with { Revoked = [.. state.Revoked.Append(undone).TakeLast(MaxRevokedGenerations)] };
        }

        var json = state.WithNextRevision(clock.GetUtcNow()).ToJson();
        yield return (DcsRecord.LastingState, json, cluster.Operations.StateVersion);
    }

    /// <summary>Returns whether the old data can run with a key as an unfinished commit has left it.</summary>
    private static bool IsIntact(DcsRecord record, GenerationKeys current, GenerationKeys old) =>
        record switch
        {
            DcsRecord.Initialize => current.Initialize == old.Initialize,
            DcsRecord.Timelines => current.Timelines == old.Timelines,
            DcsRecord.Sync => current.Sync == old.Sync,
            DcsRecord.LastingState => current.Generation?.Number == old.Generation?.Number,

            // A commit only deletes the other keys.
            DcsRecord.Status => current.Status is not null || old.Status is null,
            DcsRecord.History => true,
            _ => throw new UnreachableException(),
        };
}
