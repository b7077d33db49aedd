using System.Globalization;
using System.Text.Json;
using HaAgent.Core.State.Requests;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;
using HaAgent.Rest.AccessControl;
using HaAgent.Rest.Http;
using HaAgent.Rest.Parsing;
using HaAgent.Rest.Status;
using HaAgent.Runtime.Requests;

namespace HaAgent.Rest.Endpoints;

/// <summary>
/// Handles <c>POST /failsafe</c>. A leader that cannot reach the DCS sends this request to every member. By
/// acknowledging the request, this member promises not to take the leader lock for <c>ttl</c> seconds.
/// </summary>
internal sealed class FailsafeEndpoint(
    RequestQueue requestQueue,
    StatusResponseCache statusCache,
    IDcs dcs,
    TimeProvider clock
)
{
    /// <summary>
    /// How long to wait for the HA loop. The leader waits only 2 s for the response. A promise made after that would
    /// keep this node out of elections without helping the leader.
    /// </summary>
    private static readonly TimeSpan LoopTimeout = TimeSpan.FromSeconds(1.5);

    /// <summary>Whether <c>failsafe_mode</c> is on. Otherwise every request is refused.</summary>
    public bool IsEnabled => statusCache.Status is { Settings.Failsafe: true };

    public async ValueTask<HttpReply> HandleAsync(RestRequest request, AccessRules access)
    {
        if (statusCache.Status is not { Settings: { Failsafe: true, Ttl: var ttl } })
        {
            return HttpReply.ErrorPage(502);
        }

        var (body, refusal) = await RequestBody.ReadAsync(request);
        if (body is null)
        {
            return refusal!; // ReadAsync returns either a body or a refusal.
        }

        if (ReadLeaderName(body.Value) is not { } leaderName)
        {
            return HttpReply.ErrorPage(400);
        }

        if (await access.AuthorizeFailsafeAsync(request, leaderName, GetLastKnownCluster()) is { } denied)
        {
            return denied;
        }

        var failsafeRequest = new OperatorRequest.Failsafe(new NodeName(leaderName), ttl)
        {
            Slots = SlotPositionsRecord.Read(body.Value),
        };
        return requestQueue.TryEnqueue(failsafeRequest) is { } pending
            ? await WaitForLoopAsync(pending, ttl, request.StoppingToken)
            : OperatorRequestDispatcher.QueueFullResponse();
    }

    private static string? ReadLeaderName(JsonElement body)
    {
        if (!body.TryGetProperty("name", out var name) || name.ValueKind != JsonValueKind.String)
        {
            return null;
        }

        return name.GetString() is { Length: > 0 } text && PrintableText.IsName(text) ? text : null;
    }

    /// <summary>
    /// Returns the last known cluster state, however old, because a DCS outage can last longer than <c>ttl</c>.
    /// </summary>
    public ClusterState? GetLastKnownCluster() =>
        (dcs.Latest as DcsReading.Available)?.Cluster ?? statusCache.Status?.Cluster ?? statusCache.Status?.LastCluster;

    private async Task<HttpReply> WaitForLoopAsync(
        PendingRequest pending,
        TimeSpan ttl,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await pending.Finished.WaitAsync(LoopTimeout, clock, cancellationToken) switch
            {
                RequestStatus.Finished { Outcome: RequestOutcome.Done } done => Acknowledge(done, ttl),
                RequestStatus.Finished finished => OutcomeReply.Create(finished.Outcome, finished.Text),
                RequestStatus.Rejected refused => OutcomeReply.Create(refused.Outcome, refused.Text),
                _ => HttpReply.Text(503, "The request was withdrawn"),
            };
        }
        catch (TimeoutException)
        {
            pending.Withdraw();
            return HttpReply.Text(503, "The HA loop is busy and did not acknowledge the request in time");
        }
    }

    private HttpReply Acknowledge(RequestStatus.Finished done, TimeSpan ttl) =>
        OutcomeReply.Create(done.Outcome, done.Text) with
        {
            AdditionalHeaderLines = BuildHeaders(ttl),
        };

    /// <summary>
    /// Returns the <c>ttl</c> header and, if this node's WAL position is known, the <c>lsn</c> header. The <c>ttl</c>
    /// header gives the duration of the promise in seconds. A Patroni leader ignores that header.
    /// </summary>
    private string BuildHeaders(TimeSpan ttl)
    {
        var ttlHeader = string.Create(CultureInfo.InvariantCulture, $"ttl: {ttl.TotalSeconds}");
        return statusCache.GetNodeState()?.Sql?.Position is { IsKnown: true } position
            ? string.Create(CultureInfo.InvariantCulture, $"lsn: {position.Value}\r\n{ttlHeader}")
            : ttlHeader;
    }
}
