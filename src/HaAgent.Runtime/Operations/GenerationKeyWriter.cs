using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Operations;
using HaAgent.Model.Values;

namespace HaAgent.Runtime.Operations;

/// <summary>Replaces the DCS keys that describe the data. The dynamic configuration is not among them.</summary>
internal sealed class GenerationKeyWriter(IDcs dcs, TimeProvider clock)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(10);

    private Instant Deadline => Instant.Now(clock) + Timeout;

    public static GenerationKeys Read(ClusterState cluster) =>
        new(
            cluster.Initialize ?? "",
            TimelineNumbersRecord.Write(cluster.Timelines with { Highest = cluster.HighestTimeline }),
            cluster.Sync is { IsActive: true } sync ? SyncRecord.Write(sync.Leader, sync.Quorum, sync.Voters) : null,
            cluster.Status.Raw,
            cluster.Operations.Generation
        );

    public static GenerationKeys Create(ClusterGeneration generation, bool isSynchronous) =>
        new(
            generation.SystemIdentifier,
            TimelineNumbersRecord.Write(TimelineNumbers.None with { Highest = new(generation.Timeline) }),
            isSynchronous ? SyncRecord.Write(new(generation.Leader), quorum: 0, standbys: []) : null,
            Status: null,
            generation
        );

    /// <returns>Null if the step must be repeated.</returns>
    /// <exception cref="StepFailedException">The DCS has refused a write.</exception>
    public async Task<StepOutcome?> WriteAsync(
        ClusterOperation operation,
        GenerationKeys? keys,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(keys);
        if (operation.Failure?.Warning is not null)
        {
            await Task.Delay(RetryDelay, clock, cancellationToken);
        }

        if (
            await dcs.ReadFreshAsync(Deadline, cancellationToken) is not DcsReading.Available { Cluster: var cluster }
            || cluster.Operations.Last?.Current != operation.Current
        )
        {
            return null;
        }

        // The versions make a delayed write fail. The leader rewrites the two keys without one. A write comes first,
        // because the deletion of the newest key would look like a rollback of the DCS.
        (DcsRecord Record, string? Value, DcsVersion? Version)[] changes =
        [
            (DcsRecord.Initialize, keys.Initialize, cluster.InitializeVersion),
            (DcsRecord.Timelines, keys.Timelines, cluster.Timelines.Version),
            (DcsRecord.Sync, keys.Sync, cluster.Sync.Version),
            (DcsRecord.Status, keys.Status, null),
            (DcsRecord.History, null, null),
        ];
        var undoesPartialCommit = operation.Failure is not null && !operation.HasFinished(StepAction.Commit);
        var keepsHistory = operation.Request.Kind == OperationKind.Restore;
        foreach (
            var (record, value, version) in changes
                .SkipLast(keepsHistory ? 1 : 0)
                .Where(change => change is not (DcsRecord.Sync, null, _))
        )
        {
            var outcome = await (
                value is null
                    ? dcs.DeleteAsync(record, version, Deadline, cancellationToken)
                    : dcs.WriteAsync(record, value, version, Deadline, cancellationToken)
            );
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

    /// <summary>Returns whether the old data can run with a key as an unfinished commit has left it.</summary>
    private static bool IsIntact(DcsRecord record, GenerationKeys current, GenerationKeys old) =>
        record switch
        {
            DcsRecord.Initialize => current.Initialize == old.Initialize,
            DcsRecord.Timelines => current.Timelines == old.Timelines,
            DcsRecord.Sync => current.Sync == old.Sync,

            // A commit only deletes the other keys.
            DcsRecord.Status => current.Status is not null || old.Status is null,
            _ => true,
        };
}
