using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.Ports;

namespace HaAgent.Runtime.Effects;

/// <summary>
/// Executes the decisions that write or delete a key in the DCS. The event loop does not await a request; the result
/// arrives as an event that wakes the loop.
/// </summary>
internal sealed class DcsRecordEffects(IDcs dcs, ISettingsSource settings, LoopServices loop)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan DiskTimeout = TimeSpan.FromSeconds(2);

    private readonly DcsWriter _writer = new(dcs, loop.Logger);

    public void CreateInitialize(NodeView view) => StartWrite("initialize", async () =>
        {
            var outcome = await CreateInitializeAsync(view, "");
            if (outcome == WriteOutcome.Written)
            {
                loop.Node.Apply(new BootstrapClaimed());
                loop.Node.Apply(new ProcedureStarted(new Bootstrap()));
            }

            return outcome;
        });

    public void WriteInitialize(NodeView view, Decision.WriteInitializeKey write) =>
        StartWrite("initialize", async () =>
        {
            // Once the cluster is registered, a restarted agent could no longer tell that it is new.
            if (MayBeNewCluster(view) && !await TryInitializeSettingsAsync(view))
            {
                return WriteOutcome.Unknown;
            }

            foreach (var record in GetRecordsOfEarlierCluster(view))
            {
                var outcome = await _writer.DeleteAsync(view, record, expected: null);
                if (outcome != WriteOutcome.Written)
                {
                    return outcome;
                }
            }

            return write.KeyExists
                ? await _writer.WriteAsync(view, DcsRecord.Initialize, write.SystemIdentifier, expected: null)
                : await CreateInitializeAsync(view, write.SystemIdentifier);
        });

    /// <summary>
    /// Deletes the initialize key, but only if the key still has the version that this node has seen. If an earlier
    /// delete succeeded without a response, the key may now belong to another node.
    /// </summary>
    public void DeleteInitialize(NodeView view) =>
        StartWrite("initialize", () =>
            _writer.DeleteAsync(view, DcsRecord.Initialize, view.Cluster?.InitializeVersion)
        );

    public void DeleteLeader(NodeView view, DcsVersion expected) =>
        StartWrite("leader", () => _writer.DeleteAsync(view, DcsRecord.Leader, expected));

    public void WriteConfig(NodeView view, Decision.WriteConfig write) => StartWrite("config", async () =>
            // Another member may have registered the new cluster.
            MayBeNewCluster(view) && !await TryInitializeSettingsAsync(view)
                ? WriteOutcome.Unknown
                : await _writer.WriteAsync(view, DcsRecord.Config, settings.DynamicJson, write.Version));

    public void ClearFailover(NodeView view, Decision.ClearFailoverRequest clear)
    {
        var value = FailoverRecord.Write(NodeName.None, NodeName.None, scheduledAt: null);
        StartWrite("failover", () => _writer.WriteAsync(view, DcsRecord.Failover, value, clear.Version));
    }

    /// <summary>
    /// Reserves a timeline ID with a compare-and-set, so that two members cannot reserve the same ID.
    /// </summary>
    public void ReserveTimeline(NodeView view, Timeline next)
    {
        var stored = view.Cluster!.Timelines; // Not null: a node that holds the lock has read the DCS.
        var sql = view.Sql()!; // A server counts as a replica only if it has responded.

        // Received WAL that has not been replayed may be damaged.
        var from = new WalPosition(sql.Timeline, sql.HasReplayedTo(sql.Position) ? sql.Position : sql.Replayed);
        StartWrite("timelines", async () =>
        {
            var deadline = Instant.Min(DcsWriter.GetDeadline(view), view.State.Leadership.Authority.FenceAt);
            var isForced = view.State.Leadership.Origin == LockOrigin.ForcedFailover;
            var server = new ServerAddress(view.Self, view.Cluster.FindMember(view.Self)?.ConnUrl);
            var value = TimelineNumbersRecord.Write(stored.Reserve(server, from, next, isForced));
            var outcome = await dcs.WriteAsync(
                DcsRecord.Timelines,
                value,
                stored.Version,
                deadline,
                CancellationToken.None
            );
            loop.Node.Apply(new TimelineReservationCompleted(next, outcome, view.Settings.LoopWait, view.At));
            return outcome;
        });
    }

    /// <summary>
    /// Rewrites the switchover request as an immediate one for the given candidate, unless the request has changed
    /// since it was read.
    /// </summary>
    public void SetCandidate(NodeView view, NodeName candidate)
    {
        var request = view.Cluster!.Failover; // Not null: the decision was based on this snapshot.
        var value = FailoverRecord.Write(
            request.Leader,
            candidate,
            scheduledAt: null,
            request.AllowSlotLoss,
            request.Site
        );
        StartWrite("failover", () => _writer.WriteAsync(view, DcsRecord.Failover, value, request.Version));
    }

    /// <summary>Returns the keys whose LSNs and timelines a new cluster would mistake for its own.</summary>
    private static IEnumerable<DcsRecord> GetRecordsOfEarlierCluster(NodeView view)
    {
        if (view.State.Procedure is not Bootstrap || view.Cluster is not { } cluster)
        {
            return [];
        }

        (DcsRecord Record, bool Exists)[] keys =
        [
            (DcsRecord.Deposed, !cluster.Deposed.IsEmpty && cluster.FindNewer(DcsRecord.Deposed) is null),
            (DcsRecord.Status, cluster.Status.Raw is not null),
            (DcsRecord.History, cluster.History is { IsEmpty: false }),
        ];
        return keys.Where(key => key.Exists).Select(key => key.Record);
    }

    /// <summary>
    /// Returns whether this node has bootstrapped a cluster that has no dynamic configuration yet, or the DCS has no
    /// trace of an earlier leader.
    /// </summary>
    private static bool MayBeNewCluster(NodeView view)
    {
        if (view.Cluster is not { Config: null or { IsEmpty: true } } cluster)
        {
            return false;
        }

        // The keys of other members show nothing, because the agents of a new cluster may start in any order.
        var isRegistered = cluster.Config is not null || !cluster.Unreadable.IsEmpty;
        var hasHadLeader = cluster.Status.Raw is not null || cluster.History is not null || cluster.Sync.IsActive;
        var isInUse = view.HasOtherLeader() || view.IsDcsRollbackSuspected();
        return view.State.Procedure is Bootstrap || !(isRegistered || hasHadLeader || isInUse);
    }

    /// <returns>False if the disk has not responded in time.</returns>
    private async Task<bool> TryInitializeSettingsAsync(NodeView view)
    {
        try
        {
            await settings
                .InitializeClusterAsync(isBootstrapped: view.State.Procedure is Bootstrap)
                .WaitAsync(DiskTimeout, loop.Clock);
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    private Task<WriteOutcome> CreateInitializeAsync(NodeView view, string value) =>
        dcs.CreateAsync(DcsRecord.Initialize, value, DcsWriter.GetDeadline(view), CancellationToken.None);

    /// <summary>Starts a write whose result the next decision depends on.</summary>
    private void StartWrite(string record, Func<Task<WriteOutcome>> write)
    {
        loop.Node.Apply(new LeaseRequestSent(DcsRequest.WritingRecord));
        loop.Background.Track(WriteRecordAsync(record, write));
    }

    private async Task WriteRecordAsync(string record, Func<Task<WriteOutcome>> write)
    {
        // Use EvaluateAsync because it does not back off after an exception. A long backoff would be dangerous, because
        // the lease is not renewed while this write is pending.
        var outcome = await loop.Faults.EvaluateAsync($"the {record} record", write, WriteOutcome.Unknown);
        _writer.LogIfNotWritten(record, outcome);
        if (outcome != WriteOutcome.Written)
        {
            // Back off, because the same rule will fire again immediately.
            await Task.Delay(RetryDelay, loop.Clock);
        }

        loop.Node.ApplyAndWake(new RecordWriteCompleted());
    }
}
