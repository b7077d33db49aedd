using HaAgent.Core.State.Requests;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Rest.Http;
using HaAgent.Rest.Parsing;
using HaAgent.Rest.Status;

namespace HaAgent.Rest.Endpoints;

/// <summary>
/// Handles requests to reload, switch over, fail over, and check whether a standby cluster can be promoted. This class
/// forwards them to the HA loop, which decides and acts. Only the cancellation of a scheduled switchover is written
/// directly to the DCS.
/// </summary>
internal sealed class OperatorEndpoints(
    OperatorRequestDispatcher dispatcher,
    IDcs dcs,
    StatusResponseCache statusCache,
    StatusEndpoints status,
    TimeProvider clock,
    ILogger logger
)
{
    public HttpReply Reload(RequestOrigin origin) =>
        dispatcher.TryPost(new OperatorRequest.Reload { Origin = origin })
            ? HttpReply.Text(202, "reload scheduled")
            : OperatorRequestDispatcher.QueueFullResponse();

    /// <summary>
    /// <c>POST /switchover</c> and <c>POST /failover</c>. An accepted request continues even if the client disconnects.
    /// </summary>
    public async ValueTask<HttpReply> SwitchoverAsync(RestRequest request, bool isFailover)
    {
        var (body, refusal) = await RequestBody.ReadAsync(request);
        if (body is null)
        {
            return refusal!; // ReadAsync returns either a body or a refusal.
        }

        var isPaused = statusCache.Status?.IsPaused == true;
        var parsed = SwitchoverRequestParser.Parse(isFailover, body.Value, isPaused, clock.GetUtcNow());
        if (parsed.IsFailoverWithLeader)
        {
            RestLog.FailoverWithLeader(logger);
        }

        return parsed.Request is null
            ? HttpReply.Text(parsed.Code, parsed.Text)
            : await WaitForOutcomeAsync(parsed.Request with { Origin = request.GetOrigin() }, request.StoppingToken);
    }

    /// <summary>
    /// <c>POST /check-promotion</c>: returns 200 if this standby cluster has every commit of the cluster that it
    /// replicates from, and 412 if it does not.
    /// </summary>
    public ValueTask<HttpReply> CheckPromotionAsync(CancellationToken cancellationToken) =>
        dispatcher.SendAsync(new OperatorRequest.CheckPromotion(), timeout: null, cancellationToken);

    /// <summary>
    /// <c>DELETE /switchover</c>: cancels a scheduled switchover. An immediate one cannot be canceled.
    /// </summary>
    public async ValueTask<HttpReply> CancelSwitchoverAsync(CancellationToken cancellationToken)
    {
        var deadline = Instant.Now(clock) + status.RetryTimeout;
        var reading = await dcs.ReadFreshAsync(deadline, cancellationToken);
        if (reading is not DcsReading.Available { Cluster: var cluster })
        {
            return status.DcsUnavailableResponse();
        }

        if (!cluster.Failover.IsScheduled && !cluster.IsUnreadable(DcsRecord.Failover))
        {
            return HttpReply.Text(404, "no switchover is scheduled");
        }

        // Like Patroni, write an empty object instead of deleting the failover key, because Patroni members watch for a
        // changed value.
        var outcome = await dcs.WriteAsync(
            DcsRecord.Failover,
            "{}",
            cluster.Failover.Version,
            deadline,
            cancellationToken
        );
        return outcome switch
        {
            WriteOutcome.Written => HttpReply.Text(200, "scheduled switchover deleted"),
            WriteOutcome.Conflict => HttpReply.ErrorPage(409),
            _ => HttpReply.Text(503, "The DCS did not confirm the change. Check GET /cluster before you retry"),
        };
    }

    private ValueTask<HttpReply> WaitForOutcomeAsync(OperatorRequest request, CancellationToken cancellationToken)
    {
        var loopWait = (statusCache.Status?.Settings ?? HaSettings.Default).LoopWait;
        var timeout = TimeSpan.FromSeconds(Math.Max(10, Math.Floor(loopWait.TotalSeconds)) * 2);
        return dispatcher.SendAsync(request, (timeout, FormatTimeoutMessage(request, timeout)), cancellationToken);
    }

    private static string FormatTimeoutMessage(OperatorRequest request, TimeSpan timeout) =>
        string.Create(
            System.Globalization.CultureInfo.InvariantCulture,
            $"{GetOperationName(request)} status unknown after {timeout.TotalSeconds:0} seconds; operation may still be in progress"
        );

    private static string GetOperationName(OperatorRequest request) =>
        request is OperatorRequest.Failover ? "Failover" : "Switchover";
}
