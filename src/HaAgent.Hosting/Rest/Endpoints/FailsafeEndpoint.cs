using System.Globalization;
using System.Text.Json;
using HaAgent.Core.State.Requests;
using HaAgent.Hosting.Rest.AccessControl;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Hosting.Rest.Parsing;
using HaAgent.Hosting.Rest.Status;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;
using HaAgent.Runtime.Requests;

namespace HaAgent.Hosting.Rest.Endpoints;

/// <summary>
/// Handles <c>POST /failsafe</c>. A leader that cannot reach the DCS sends this request to every member. By
/// acknowledging the request, this member promises not to take the leader lock for <c>ttl</c> seconds.
/// </summary>
internal sealed class FailsafeEndpoint(
    RestClusterReader clusters,
    RequestQueue requests,
    TimeProvider clock,
    StatusResponseCache statusCache
) : IRestEndpoints
{
    /// <summary>
    /// How long to wait for the HA loop and for the disk. A much later promise would keep this node out of elections
    /// without helping the leader.
    /// </summary>
    private static readonly TimeSpan LoopTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Whether <c>failsafe_mode</c> is on. Otherwise every request is refused.</summary>
    public bool IsEnabled => statusCache.Status is { Settings.Failsafe: true };

    public void Map(IEndpointRouteBuilder routes) =>
        routes
            .MapPost("/failsafe", HandleAsync)
            .WithMetadata(AccessLevel.Failsafe, new EndpointInput("""{"name":"a"}"""))
            .Describe("Promise the named leader not to take the leader lock", 200, 500, 502);

    private async Task<HttpReply> HandleAsync(HttpRequest request)
    {
        var settings = statusCache.Status?.Settings;
        if (settings is null || !settings.Failsafe)
        {
            return HttpReply.Text(502, "failsafe_mode is off");
        }

        var body = RequestBody.Parse(request);
        if (ReadLeaderName(body) is not { } leaderName)
        {
            return HttpReply.Text(400, "Invalid request body: name must be the name of the leader");
        }

        var access = AccessRules.For(request);
        if (await access.AuthorizeFailsafeAsync(request, leaderName, clusters.GetLastKnownCluster()) is { } denied)
        {
            return denied;
        }

        var failsafeRequest = new OperatorRequest.Failsafe(new NodeName(leaderName), settings.Ttl)
        {
            Slots = SlotPositionsRecord.Read(body),
        };
        return requests.TryEnqueue(failsafeRequest) is { } pending
            ? await WaitForLoopAsync(pending, settings.Ttl, request.GetStoppingToken())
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

    /// <summary>
    /// Adds this node's WAL position, if it is known, and the duration of the promise in seconds. A Patroni leader
    /// ignores the duration.
    /// </summary>
    private HttpReply Acknowledge(RequestStatus.Finished done, TimeSpan ttl)
    {
        var lsn = statusCache.GetNodeState()?.Sql?.Position is { IsKnown: true } position ? $"{position.Value}" : null;
        var seconds = ttl.TotalSeconds.ToString(CultureInfo.InvariantCulture);
        return OutcomeReply.Create(done.Outcome, done.Text) with { Headers = [("lsn", lsn), ("ttl", seconds)] };
    }
}
