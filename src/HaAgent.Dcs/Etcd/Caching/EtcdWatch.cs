using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Etcd.Client;
using HaAgent.Dcs.Etcd.Endpoints;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Grpc;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Platform.Threading;

namespace HaAgent.Dcs.Etcd.Caching;

/// <summary>Keeps the <see cref="KeyCache"/> current with one <see cref="EtcdWatchSession"/> at a time.</summary>
internal sealed class EtcdWatch(EtcdConnection connection, KeyCacheRefresher refresher, EtcdMemberRefresher members)
{
    private static readonly TimeSpan StallCheckInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan CancellationTimeout = TimeSpan.FromSeconds(2);

    private volatile DcsFailure _lastFailure = DcsFailure.TimedOut;

    /// <summary>The reason why the last session ended.</summary>
    public DcsFailure LastFailure => _lastFailure;

    /// <summary>Runs one session, and switches to another endpoint if the current one has failed.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var (endpoint, endpointSwitched) = connection.Endpoints.GetCurrentWithToken();
        var channel = endpoint.GetChannel(EtcdChannelKind.Bulk);
        var status = await RunSessionAsync(endpoint, endpointSwitched, cancellationToken);
        connection.RecordStatus(status);
        _lastFailure = EtcdErrors.ToDcsFailure(status);
        DcsLog.WatchEnded(connection.Log, refresher.Keys.Prefix, endpoint.ToString(), status.ToString());
        if (EtcdErrors.Classify(status) != EtcdStatusKind.RetrySameEndpoint)
        {
            if (channel is not null)
            {
                endpoint.DropChannel(channel);
            }

            connection.ReportEndpointFailure(endpoint, status, connection.AttemptTimeout);
        }
        else
        {
            connection.RecordOutageEvidence(endpoint, status);
        }

        connection.Freshness.RaiseIfChanged();
    }

    /// <summary>A session cannot count as stuck before its last progress has become too old.</summary>
    private TimeSpan GetStallCheckDelay(EtcdWatchSession session)
    {
        var now = connection.Now;
        return Instant.Max(now + StallCheckInterval, session.LastProgressAt + connection.Freshness.Timing.MaxCacheAge)
            - now;
    }

    /// <summary>
    /// Runs one session and returns the reason why it ended. A session that makes no progress for too long is canceled,
    /// and is abandoned if it ignores the cancellation.
    /// </summary>
    private async Task<GrpcStatus> RunSessionAsync(
        EtcdEndpoint endpoint,
        CancellationToken endpointSwitched,
        CancellationToken cancellationToken
    )
    {
        var sessionCancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, endpointSwitched);
        var session = new EtcdWatchSession(connection, members, refresher, endpoint);
        var running = session.RunAsync(sessionCancellation);
        var startedAt = connection.Now;
        var isCanceled = false;
        var clock = connection.Clock;
        while (
            await Task.WhenAny(
                running,
                Task.Delay(
                    isCanceled ? CancellationTimeout : GetStallCheckDelay(session),
                    clock,
                    CancellationToken.None
                )
            ) != running
        )
        {
            // The session counts as stuck if it has made no progress for MaxCacheAge.
            var progressedAt = Instant.Max(startedAt, session.LastProgressAt);
            if (!sessionCancellation.IsCancellationRequested && connection.Freshness.IsFresh(progressedAt))
            {
                continue;
            }

            if (isCanceled)
            {
                DcsLog.WatchAbandoned(connection.Log, refresher.Keys.Prefix, endpoint.ToString(), session.Phase);
                _ = running.Observe("ending an abandoned watch", connection.Log);
                cancellationToken.ThrowIfCancellationRequested();
                return GrpcStatus.TimedOut($"the watch did not stop when canceled ({session.Phase})");
            }

            isCanceled = true;
            await sessionCancellation
                .CancelOnCurrentContextAsync()
                .WaitAsync(CancellationTimeout, clock, CancellationToken.None)
                .IgnoreErrors();
        }

        try
        {
            return await running;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            var cause = endpointSwitched.IsCancellationRequested
                ? "the client has switched to another endpoint"
                : "the watch made no progress";
            return GrpcStatus.Unconfirmed(cause) with { IsCausedByClient = true };
        }
        finally
        {
            sessionCancellation.Dispose();
        }
    }
}
