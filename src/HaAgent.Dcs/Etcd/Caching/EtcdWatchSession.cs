using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Etcd.Client;
using HaAgent.Dcs.Etcd.Endpoints;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;
using HaAgent.Model.Values;
using Mvccpb;

namespace HaAgent.Dcs.Etcd.Caching;

/// <summary>
/// Reads all keys of the cluster from one etcd endpoint, and then watches them from the revision of that read until the
/// watch fails or can no longer be trusted.
/// </summary>
/// <remarks>
/// A watch without events can mean an idle cluster, a dead connection, or an etcd member without a quorum. The session
/// therefore repeats the read, which is linearizable, whenever no read has happened for
/// <see cref="HaAgent.Dcs.Caching.CacheTiming.RefreshInterval"/>. The session ends if that read fails, or if the
/// watch does not deliver a change that a read has found.
/// <para>
/// Watch progress requests cannot replace these reads: before etcd 3.4.25 and 3.5.8 their responses can overtake
/// events, etcd's gRPC proxy does not support them, and they do not prove a quorum. HTTP/2 pings test only the
/// connection, and etcd closes connections that ping often.
/// </para>
/// </remarks>
internal sealed class EtcdWatchSession(
    EtcdConnection connection,
    EtcdMemberRefresher members,
    KeyCacheRefresher refresher,
    EtcdEndpoint endpoint
)
{
    private static readonly GrpcStatus ClusterReplacedStatus = GrpcStatus.Unconfirmed("etcd was replaced or restored");

    private long _deliveredAt;
    private long _lastProgressAt;
    private volatile string _phase = "reading the keys";

    /// <summary>The current step of the session, for log messages.</summary>
    public string Phase => _phase;

    /// <summary>
    /// The time at which the loop in <see cref="VerifyWatchAsync"/> last began an iteration. <see cref="EtcdWatch"/>
    /// uses this time to detect a stuck session.
    /// </summary>
    public Instant LastProgressAt => new(Interlocked.Read(ref _lastProgressAt));

    /// <summary>Runs the session until it fails.</summary>
    /// <returns>The reason why the session ended.</returns>
    /// <exception cref="OperationCanceledException">The caller canceled <paramref name="cancellation"/>.</exception>
    public async Task<GrpcStatus> RunAsync(CancellationTokenSource cancellation)
    {
        var attempt = connection.CreateAttempt(endpoint, cancellation.Token);
        var reply = await ReadAsync(attempt);
        if (reply.Message?.Header is null)
        {
            return reply.Status;
        }

        var revision = reply.Message.Header.Revision;
        var epoch = reply.Message.Epoch;

        // The watch starts after this read, so it will never deliver the changes that the read has found. Count those
        // changes as delivered.
        RecordDelivery();
        _phase = "opening the watch";
        var opened = await connection.WatchAsync(EtcdRequests.Watch(refresher.Keys.Prefix, revision + 1), attempt);
        if (opened.Message is not { } stream)
        {
            return opened.Status;
        }

        using (stream)
        {
            DcsLog.WatchStarted(connection.Log, refresher.Keys.Prefix, endpoint.ToString(), revision);
            var reading = ReadEventsAsync(stream, epoch, revision, cancellation.Token);
            var verifying = VerifyWatchAsync(epoch, cancellation.Token);
            _phase = "watching";
            var ended = await Task.WhenAny(reading, verifying);

            // This code may be running inside a cancellation callback. Disposing a token source waits for callbacks on
            // other threads, which can deadlock. Yield to leave the callback. The second yield below does the same
            // before the stream is disposed.
            await Task.Yield();
            _phase = "canceling";
            await cancellation.CancelOnCurrentContextAsync();
            _phase = $"ending (events {reading.Status}, checks {verifying.Status})";
            await Task.WhenAll(WaitIgnoringErrorsAsync(reading), WaitIgnoringErrorsAsync(verifying));
            await Task.Yield();
            _phase = "closing";
            return await ended;
        }
    }

    private async Task<GrpcStatus> ReadEventsAsync(
        IWatchStream stream,
        long epoch,
        long readRevision,
        CancellationToken cancellationToken
    )
    {
        var events = new List<(string Name, long Revision, StoredKey? Key)>();
        while (true)
        {
            var reply = await stream.ReadAsync(cancellationToken);
            if (reply.Message is not { } response)
            {
                return reply.Status;
            }

            // The watch may have reconnected through a load balancer. Only a read can move the agent to another etcd.
            var clusterId = response.Header?.ClusterId ?? 0;
            if (clusterId != 0 && clusterId != connection.TermTracker.ClusterId)
            {
                return ClusterReplacedStatus;
            }

            var sessionTerm = new KnownTerm(epoch, Term: 0);
            if (
                connection.TermTracker.CheckHeader(response.Header, sessionTerm, isLinearizableRead: false) is
                { } rejection
            )
            {
                return rejection;
            }

            // A restored etcd can be behind the revision that was read. Such an etcd still accepts the watch, but
            // delivers nothing until it reaches that revision, so end the session.
            var serverRevision = response.Header?.Revision ?? 0;
            var isBehindRead = serverRevision > 0 && serverRevision < readRevision;
            if (isBehindRead || connection.TermTracker.Epoch != epoch)
            {
                return ClusterReplacedStatus;
            }

            if (response.Canceled)
            {
                // Possible causes are a compaction, a revoked permission or an expired token. The next session recovers
                // by reading all keys again. Any cause but a compaction may be specific to this server.
                var canceled = GrpcStatus.Unconfirmed(
                    $"etcd canceled the watch: {response.CancelReason} (compacted up to revision {response.CompactRevision})"
                );
                return response.CompactRevision > 0 ? canceled : canceled with { Origin = GrpcOrigin.Server };
            }

            events.AddRange(response.Events.Select(ToKeyChange));
            if (response.Fragment || events.Count == 0)
            {
                // Wait for the remaining fragments, so that the cache never shows part of a transaction.
                continue;
            }

            refresher.Cache.ApplyEvents(events);
            events.Clear();
            RecordDelivery();
        }
    }

    private (string Name, long Revision, StoredKey? Key) ToKeyChange(Event watchEvent)
    {
        var stored = EtcdRequests.ToStoredKey(watchEvent.Kv, refresher.Keys.Prefix);
        return (stored.Name, stored.ModRevision, watchEvent.Type == Event.Types.EventType.Put ? stored : null);
    }

    /// <summary>
    /// Periodically refreshes the cache and verifies that the watch delivers every change. Returns an error status when
    /// a read fails, the watch does not deliver a change in time, or etcd was replaced or restored.
    /// </summary>
    private async Task<GrpcStatus> VerifyWatchAsync(long epoch, CancellationToken cancellationToken)
    {
        Instant? undeliveredSince = null;
        while (true)
        {
            Interlocked.Exchange(ref _lastProgressAt, connection.Now.Ticks);
            await members.RefreshIfDueAsync(connection.CreateAttempt(endpoint, cancellationToken));
            var refreshed = connection.Freshness.WaitForSignalAsync();
            if (connection.TermTracker.Epoch != epoch)
            {
                return ClusterReplacedStatus;
            }

            if (!IsUndelivered(undeliveredSince))
            {
                undeliveredSince = IsUndelivered(refresher.MissedChangeAt) ? refresher.MissedChangeAt : null;
            }

            var deliveryDeadline = (undeliveredSince + connection.AttemptTimeout) ?? Instant.Never;
            var delay = Instant.Min(deliveryDeadline, NextReadAt).DelayFrom(connection.Now);
            if (!members.IsRefreshRequested)
            {
                await refreshed.WaitAsync(delay, connection.Clock, cancellationToken).IgnoreErrors();
            }

            cancellationToken.ThrowIfCancellationRequested();
            if (deliveryDeadline <= connection.Now && IsUndelivered(undeliveredSince))
            {
                return GrpcStatus.TimedOut("the watch did not deliver a change that a read has found");
            }

            if (NextReadAt > connection.Now)
            {
                continue;
            }

            var read = await ReadAsync(connection.CreateAttempt(endpoint, cancellationToken));
            if (!read.IsOk)
            {
                return read.Status;
            }
        }
    }

    /// <summary>
    /// The time at which the next read is due. Any successful read postpones it, including that of a lease renewal.
    /// </summary>
    private Instant NextReadAt =>
        (connection.Freshness.ConfirmedAt ?? Instant.Zero) + connection.Timing.RefreshInterval;

    /// <summary>
    /// Returns whether a read found a change at <paramref name="missedChangeAt"/> and the watch has delivered nothing
    /// since.
    /// </summary>
    private bool IsUndelivered(Instant? missedChangeAt) =>
        missedChangeAt is { } at && at.Ticks > Interlocked.Read(ref _deliveredAt);

    private void RecordDelivery() => Interlocked.Exchange(ref _deliveredAt, connection.Now.Ticks);

    private Task<GrpcReply<PrefixReadResult>> ReadAsync(EtcdAttempt attempt) =>
        connection.RunAuthenticatedAsync(refresher.RefreshAsync, attempt);

    /// <summary>Waits for a task to complete, and ignores its exception or cancellation.</summary>
    private static async Task WaitIgnoringErrorsAsync(Task task) => await task.IgnoreErrors();
}
