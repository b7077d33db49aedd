using System.Globalization;
using HaAgent.Core.Model;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;
using Microsoft.Extensions.Logging;
using Mvccpb;

namespace HaAgent.Dcs.Etcd;

/// <summary>One linearizable read of all keys and the watch from that revision on, at one endpoint, for as long as both can be trusted.</summary>
/// <remarks>
/// <para>
/// A watch that delivers nothing may be a quiet cluster, a dead connection, or a member without a quorum. So the keys are read again,
/// linearizably, when nobody has done so for <see cref="EtcdTiming.CheckEvery"/>. Then the cache is current as of the sending of that read. The
/// watch must also deliver every change that a read has shown. If it does not, or if the read is not answered in the time of one try, the
/// session ends.
/// </para>
/// <para>Why not progress requests: before 3.4.25 and 3.5.8 their answer may overtake events, etcd's own gRPC proxy does not
/// support them, and they say nothing about a member's quorum. HTTP/2 pings prove the connection, not the watch, and etcd
/// closes connections that ping often.</para>
/// </remarks>
internal sealed class EtcdWatchSession(
    EtcdConnection connection,
    EtcdMembers members,
    EtcdPicture picture,
    KeyCache cache,
    DcsKeys keys,
    EtcdEndpoint endpoint,
    TimeProvider clock,
    ILogger log
)
{
    private static readonly GrpcStatus Replaced = GrpcStatus.Unconfirmed(
        "another cluster answers, or this one was restored"
    );

    private long _deliveredAt;
    private long _checkedAt;
    private volatile string _phase = "reading the keys";

    /// <summary>What it does now, for the operator.</summary>
    public string Phase => _phase;

    /// <summary>When it last saw to the cache and the watch.</summary>
    public Instant CheckedAt => new(Interlocked.Read(ref _checkedAt));

    /// <returns>Why it ended.</returns>
    /// <exception cref="OperationCanceledException"><paramref name="ending"/> was cancelled by another.</exception>
    public async Task<GrpcStatus> RunAsync(CancellationTokenSource ending)
    {
        var attempt = new EtcdAttempt(endpoint, connection.Now + connection.TryTime);
        var reply = await ReadAsync(attempt, ending.Token);
        if (reply.Message is not { Header.Revision: var revision, Epoch: var epoch })
        {
            return reply.Status;
        }

        // The watch does not have to deliver what is already known.
        NoteDelivery();
        _phase = "opening the watch";
        var opened = await connection.WatchAsync(
            EtcdTransactions.Watch(keys.Prefix, revision + 1),
            attempt,
            ending.Token
        );
        if (opened.Message is not { } stream)
        {
            return opened.Status;
        }

        using (stream)
        {
            DcsLog.WatchStarted(log, keys.Prefix, endpoint.ToString(), revision);
            var reading = ReadEventsAsync(stream, epoch, revision, ending.Token);
            var checking = CheckAsync(epoch, ending.Token);
            _phase = "watching";
            var ended = await Task.WhenAny(reading, checking);

            // We may be running inside somebody's cancellation callback. Disposing a token source waits for callbacks that run elsewhere,
            // and two that wait for each other wait for ever: so leave that stack first, here and before the stream is disposed.
            await Task.Yield();
            _phase = "cancelling";
            await ending.CancelOnPumpOrPoolAsync();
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

            if (connection.Guard.Judge(response.Header, new(epoch, Term: 0), isLinearizableRead: false) is { } fault)
            {
                return fault;
            }

            // etcd accepts a watch from a revision that it has not reached, and delivers nothing until then.
            var isBehindRead = response.Header is { Revision: > 0 } header && header.Revision < readRevision;
            if (isBehindRead || connection.Guard.Epoch != epoch)
            {
                return Replaced;
            }

            if (response.Canceled)
            {
                // Compaction, a lost permission or token: whatever it was, the next session begins with a range.
                return GrpcStatus.Unconfirmed(
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"etcd ended the watch: {response.CancelReason} (compacted up to {response.CompactRevision})"
                    )
                );
            }

            events.AddRange(response.Events.Select(Happened));
            if (response.Fragment || events.Count == 0)
            {
                // A fragment is a part of one revision. Half of a transaction must not be shown.
                continue;
            }

            cache.Apply(events);
            events.Clear();
            NoteDelivery();
        }
    }

    private (string Name, long Revision, StoredKey? Key) Happened(Event happened)
    {
        var stored = EtcdTransactions.Stored(happened.Kv, keys.Prefix);
        return (stored.Name, stored.ModRevision, happened.Type == Event.Types.EventType.Put ? stored : null);
    }

    /// <summary>Keeps the cache current and checks the watch. Ends when one of them fails, or when this is not known.</summary>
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

            owedSince =
                IsOwed(owedSince) ? owedSince
                : IsOwed(picture.NewsAt) ? picture.NewsAt
                : null;
            var dueAt = (owedSince + connection.TryTime) ?? Instant.Never;
            await changed
                .WaitAsync(Instant.Min(dueAt, ReadAt).WaitFrom(connection.Now), clock, ending)
                .ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
                ); // it looks again in either case
            ending.ThrowIfCancellationRequested();
            if (dueAt <= connection.Now && IsOwed(owedSince))
            {
                return GrpcStatus.TimedOut("the watch does not deliver what a read has shown");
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

    /// <summary>When the keys are to be read again, unless a renewal does so before.</summary>
    private Instant ReadAt => (picture.CurrentAt ?? Instant.Zero) + connection.Timing.CheckEvery;

    /// <summary>Whether a read has shown a change by this instant that the watch has not delivered yet.</summary>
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

    /// <summary>Waits until a task has ended. Its result is used elsewhere, or it was cancelled.</summary>
    private static async Task Settled(Task task) =>
        await task.ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
        );
}
