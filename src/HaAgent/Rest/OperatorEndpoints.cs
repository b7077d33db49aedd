using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Settings;
using HaAgent.Rest.Http;

namespace HaAgent.Rest;

/// <summary>
/// Handles reload, switchover, failover and promotion check requests. The HA loop decides and acts; this class forwards
/// the request and reports the result.
/// </summary>
internal sealed class OperatorEndpoints(
    RequestDesk desk,
    IDcs dcs,
    StatusAnswers answers,
    StatusEndpoints status,
    TimeProvider clock,
    ILogger logger
)
{
    public HttpReply Reload() =>
        desk.Leave(new OperatorRequest.Reload()) ? HttpReply.Text(202, "reload scheduled") : RequestDesk.TooMany();

    /// <summary>
    /// <c>POST /switchover</c> and <c>POST /failover</c>. An accepted request continues even if the client disconnects.
    /// </summary>
    public async ValueTask<HttpReply> SwitchoverAsync(RestRequest request, bool isFailover)
    {
        var (body, refusal) = await RequestBody.ReadAsync(request);
        if (body is null)
        {
            return refusal!; // There is a refusal whenever there is no body.
        }

        var isPaused = answers.Status?.IsPaused == true;
        var judged = SwitchoverBody.Parse(isFailover, body.Value, isPaused, clock.GetUtcNow());
        if (judged.IsFailoverWithLeader)
        {
            RestLog.FailoverWithLeader(logger);
        }

        return judged.Request is null
            ? HttpReply.Text(judged.Code, judged.Text)
            : await AwaitOutcomeAsync(judged.Request, request.Stop);
    }

    /// <summary>
    /// <c>POST /check-promotion</c>: 200 if this standby cluster has every commit of its source, otherwise 412.
    /// </summary>
    public ValueTask<HttpReply> CheckPromotionAsync(CancellationToken stop) =>
        desk.AwaitEndAsync(new OperatorRequest.CheckPromotion(), patience: null, stop);

    /// <summary>
    /// <c>DELETE /switchover</c>: cancels a scheduled switchover. An immediate one cannot be canceled.
    /// </summary>
    public async ValueTask<HttpReply> CancelSwitchoverAsync(CancellationToken stop)
    {
        var notAfter = Instant.Now(clock) + status.RetryTimeout;
        var reading = await dcs.ReadFreshAsync(notAfter, stop);
        if (reading is not DcsReading.Answered { Cluster: var cluster })
        {
            return status.StoreIsSilent();
        }

        if (!cluster.Failover.IsScheduled && !cluster.IsUnreadable(DcsRecord.Failover))
        {
            return HttpReply.Text(404, "no switchover is scheduled");
        }

        // Like Patroni, write an empty value instead of deleting the key, because its watchers wait for a changed
        // value.
        var written = await dcs.WriteAsync(DcsRecord.Failover, "{}", cluster.Failover.Version, notAfter, stop);
        return written switch
        {
            WriteOutcome.Written => HttpReply.Text(200, "scheduled switchover deleted"),
            WriteOutcome.Refused => HttpReply.ErrorPage(409),
            _ => HttpReply.Text(503, "The DCS did not confirm the change: check GET /cluster before you retry"),
        };
    }

    private ValueTask<HttpReply> AwaitOutcomeAsync(OperatorRequest request, CancellationToken stop)
    {
        var loopWait = (answers.Status?.Settings ?? HaSettings.Default).LoopWait;
        var patience = TimeSpan.FromSeconds(Math.Max(10, Math.Floor(loopWait.TotalSeconds)) * 2);
        return desk.AwaitEndAsync(request, (patience, IsUnknown(request, patience)), stop);
    }

    private static string IsUnknown(OperatorRequest request, TimeSpan patience) =>
        string.Create(
            System.Globalization.CultureInfo.InvariantCulture,
            $"{Title(request)} status unknown after {patience.TotalSeconds:0} seconds; operation may still be in progress"
        );

    private static string Title(OperatorRequest request) =>
        request is OperatorRequest.Failover ? "Failover" : "Switchover";
}
