using System.Globalization;
using HaAgent.Core.Model;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;
using Microsoft.Extensions.Logging;
using Mvccpb;

namespace HaAgent.Dcs.Etcd;

/// <summary>
/// Reads all keys from one endpoint, and then watches them from that revision until the watch fails or can no longer be
/// trusted.
/// </summary>
/// <remarks>
/// A watch without events can mean an idle cluster, a dead connection, or a member without a quorum. The session
/// therefore repeats the linearizable read whenever there has been none for <see cref="EtcdTiming.CheckEvery"/>. The
/// session ends if that read fails, or if the watch does not deliver a change that a read has found.
/// <para>
/// Watch progress requests are no substitute: before etcd 3.4.25 and 3.5.8 their responses can overtake events, etcd's
/// gRPC proxy does not support them, and they do not prove a quorum. HTTP/2 pings test only the connection, and etcd
/// closes connections that ping often.
/// </para>
/// </remarks>
internal sealed class EtcdWatchSession(
    EtcdConnection connection,
    EtcdMembers members,
    EtcdPicture picture,
    EtcdEndpoint endpoint,
    TimeProvider clock,
    ILogger log
)
{
    private static readonly GrpcStatus Replaced = GrpcStatus.Unconfirmed("etcd was replaced or restored");

    private long _deliveredAt;
    private long _checkedAt;
    private volatile string _phase = "reading the keys";

    /// <summary>The current step of the session, for log messages.</summary>
    public string Phase => _phase;

    /// <summary>
    /// When the verification loop last ran. <see cref="EtcdWatch"/> uses this to detect a stuck session.
    /// </summary>
    public Instant CheckedAt => new(Interlocked.Read(ref _checkedAt));

    /// <summary>Runs the session until it fails.</summary>
    /// <returns>The reason why the session ended.</returns>
    /// <exception cref="OperationCanceledException">The caller canceled <paramref name="cancellation"/>.</exception>
    public async Task<GrpcStatus> RunAsync(CancellationTokenSource cancellation)
    {
        var attempt = new EtcdAttempt(endpoint, connection.Now + connection.TryTime);
        var reply = await ReadAsync(attempt, cancellation.Token);
        if (reply.Message is not { Header.Revision: var revision, Epoch: var epoch })
        {
            return reply.Status;
        }

        // The watch does not need to deliver the changes that this read has found.
        NoteDelivery();
        _phase = "opening the watch";
        var opened = await connection.WatchAsync(
            EtcdTransactions.Watch(picture.Keys.Prefix, revision + 1),
            attempt,
            cancellation.Token
        );
        if (opened.Message is not { } stream)
        {
            return opened.Status;
        }

        using (stream)
        {
            DcsLog.WatchStarted(log, picture.Keys.Prefix, endpoint.ToString(), revision);
            var reading = ReadEventsAsync(stream, epoch, revision, cancellation.Token);
            var checking = CheckAsync(epoch, cancellation.Token);
            _phase = "watching";
            var ended = await Task.WhenAny(reading, checking);

            // This code may be running inside a cancellation callback. Disposing a token source waits for callbacks on
            // other threads, which can deadlock. Yield to leave the callback, both here and before the stream is
            // disposed.
            await Task.Yield();
            _phase = "canceling";
            await cancellation.CancelOnPumpOrPoolAsync();
            _phase = $"ending (events {reading.Status}, checks {checking.Status})";
            await Task.WhenAll(Settled(reading), Settled(checking));
            await Task.Yield();
            _phase = "closing";
            return await ended;
        }
    }

    private async Task<GrpcStatus> ReadEventsAsync(
        IWatchStream stream,
        long epoch,
        long readRevision,
        CancellationToken ending
    )
    {
        var events = new List<(string Name, long Revision, StoredKey? Key)>();
        while (true)
        {
            var reply = await stream.ReadAsync(ending);
            if (reply.Message is not { } response)
            {
                return reply.Status;
            }

            var sessionTerm = new KnownTerm(epoch, Term: 0);
            if (connection.Guard.Judge(response.Header, sessionTerm, isLinearizableRead: false) is { } fault)
            {
                return fault;
            }

            // etcd accepts a watch that starts at a future revision, and delivers nothing until it reaches that
            // revision.
            var isBehindRead = response.Header is { Revision: > 0 } header && header.Revision < readRevision;
            if (isBehindRead || connection.Guard.Epoch != epoch)
            {
                return Replaced;
            }

            if (response.Canceled)
            {
                // Possible causes are a compaction, a revoked permission or an expired token. The next session recovers
                // by reading all keys again.
                return GrpcStatus.Unconfirmed(
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"etcd canceled the watch: {response.CancelReason} (compacted up to revision {response.CompactRevision})"
                    )
                );
            }

            events.AddRange(response.Events.Select(Happened));
            if (response.Fragment || events.Count == 0)
            {
                // Wait for the remaining fragments, so that the cache never shows part of a transaction.
                continue;
            }

            picture.Cache.Apply(events);
            events.Clear();
            NoteDelivery();
        }
    }

    private (string Name, long Revision, StoredKey? Key) Happened(Event happened)
    {
        var stored = EtcdTransactions.Stored(happened.Kv, picture.Keys.Prefix);
        return (stored.Name, stored.ModRevision, happened.Type == Event.Types.EventType.Put ? stored : null);
    }

    /// <summary>
    /// Periodically refreshes the cache and verifies that the watch delivers every change. Returns when a read fails or
    /// a change is overdue.
    /// </summary>
    private async Task<GrpcStatus> CheckAsync(long epoch, CancellationToken ending)
    {
        Instant? owedSince = null;
        while (true)
        {
            Interlocked.Exchange(ref _checkedAt, connection.Now.Ticks);
            await members.RefreshIfDueAsync(NextAttempt(), ending);
            var changed = picture.Next;
            if (connection.Guard.Epoch != epoch)
            {
                return Replaced;
            }

            if (!IsOwed(owedSince))
            {
                owedSince = IsOwed(picture.NewsAt) ? picture.NewsAt : null;
            }

            var dueAt = (owedSince + connection.TryTime) ?? Instant.Never;
            await changed
                .WaitAsync(Instant.Min(dueAt, ReadAt).WaitFrom(connection.Now), clock, ending)
                .ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
                ); // A timeout is not an error here.
            ending.ThrowIfCancellationRequested();
            if (dueAt <= connection.Now && IsOwed(owedSince))
            {
                return GrpcStatus.TimedOut("the watch did not deliver a change that a read has found");
            }

            if (
                ReadAt <= connection.Now
                && await ReadAsync(NextAttempt(), ending) is { IsOk: false, Status: var status }
            )
            {
                return status;
            }
        }
    }

    /// <summary>When the next read is due, unless a lease renewal reads the keys earlier.</summary>
    private Instant ReadAt => (picture.CurrentAt ?? Instant.Zero) + connection.Timing.CheckEvery;

    /// <summary>
    /// Returns whether the watch has delivered nothing since a read found a change at the given instant.
    /// </summary>
    private bool IsOwed(Instant? newsAt) => newsAt is { } at && at.Ticks > Interlocked.Read(ref _deliveredAt);

    private void NoteDelivery() => Interlocked.Exchange(ref _deliveredAt, connection.Now.Ticks);

    private EtcdAttempt NextAttempt() => new(endpoint, connection.Now + connection.TryTime);

    private Task<GrpcReply<KeysRead>> ReadAsync(EtcdAttempt attempt, CancellationToken ending) =>
        connection.AuthenticatedAsync(
            EtcdPath.Bulk,
            at => picture.ReadAsync(EtcdPath.Bulk, at, ending),
            attempt,
            ending
        );

    /// <summary>Waits for a task to complete, and ignores its exception or cancellation.</summary>
    private static async Task Settled(Task task) =>
        await task.ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
        );
}
