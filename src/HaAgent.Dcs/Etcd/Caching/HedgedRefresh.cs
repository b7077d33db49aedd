using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Etcd.Client;
using HaAgent.Dcs.Etcd.Endpoints;
using HaAgent.Dcs.Transport;

namespace HaAgent.Dcs.Etcd.Caching;

/// <summary>
/// Refreshes the cache through the current endpoint. If that does not respond at once, the read is also sent to the
/// other endpoints, and the first one that responds becomes the current one.
/// </summary>
internal sealed class HedgedRefresh(EtcdConnection connection, KeyCacheRefresher refresher)
{
    private static readonly TimeSpan HedgingDelay = TimeSpan.FromMilliseconds(80);

    /// <returns>Whether any endpoint has responded by the deadline.</returns>
    public async Task<bool> RunAsync(DcsCall call)
    {
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(call.Cancellation);
        var reads = connection
            .Endpoints.GetServers()
            .Select(endpoint => ReadAsync(new(endpoint, EtcdChannelKind.Bulk, new(call.Deadline, cancellation.Token))))
            .ToList();
        while (reads.Count > 0)
        {
            var finished = await Task.WhenAny(reads);
            reads.Remove(finished);
            if (await finished is { } responder)
            {
                await cancellation.CancelOnCurrentContextAsync();
                SwitchTo(responder);
                return true;
            }
        }

        return false;
    }

    /// <summary>Repeats the read, which fails while etcd elects a leader. Returns null if it never succeeds.</summary>
    private async Task<EtcdEndpoint?> ReadAsync(EtcdAttempt attempt)
    {
        var delay = attempt.Endpoint == connection.Endpoints.Current ? TimeSpan.Zero : HedgingDelay;
        for (; connection.Now + delay < attempt.Call.Deadline; delay = HedgingDelay)
        {
            await Task.Delay(delay, connection.Clock, attempt.Call.Cancellation);
            if (await connection.RunAuthenticatedAsync(refresher.RefreshAsync, attempt) is { IsOk: true })
            {
                return attempt.Endpoint;
            }
        }

        return null;
    }

    private void SwitchTo(EtcdEndpoint responder)
    {
        var former = connection.Endpoints.Current;
        if (former == responder || !connection.Endpoints.TrySwitchFrom(former, connection.Now, preferred: responder))
        {
            return;
        }

        DcsLog.EndpointSwitched(connection.Log, $"{former}", $"{responder}", "another endpoint has responded first");

        // Requests that still wait for the former endpoint would hold up the work that follows them.
        foreach (var kind in Enum.GetValues<EtcdChannelKind>())
        {
            if (former.GetChannel(kind) is { } channel)
            {
                former.DropChannel(channel);
            }
        }
    }
}
