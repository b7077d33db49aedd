using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Core.State.Requests;
using HaAgent.Hosting.Rest.AccessControl;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Hosting.Rest.Parsing;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Provisioning.Replicas;

namespace HaAgent.Hosting.Rest.Endpoints;

/// <summary>
/// Forwards the requests of operators to the HA loop, which decides and acts. Only the cancellation of a scheduled
/// switchover and the permission to discard WAL bypass the loop.
/// </summary>
internal sealed class OperatorEndpoints(
    OperatorRequestDispatcher loop,
    IDcs dcs,
    IRepairControl repairs,
    IRequestJournal journal,
    RestClusterReader clusters,
    ILogger logger
) : IRestEndpoints
{
    /// <summary>A leader change is awaited for twice <c>loop_wait</c>, but at least for this time.</summary>
    private const int MinLeaderChangeSeconds = 20;

    private bool IsPaused => clusters.LatestStatus?.IsPaused == true;

    public void Map(IEndpointRouteBuilder routes)
    {
        routes
            .MapPost("/switchover", (HttpRequest request) => SwitchoverAsync(request, isFailover: false))
            .Describe("Move the leader role, now or at a given time", 200, 202, 412, 422)
            .WithMetadata(new EndpointInput("""{"leader":"a","candidate":"b","scheduled_at":"2099-01-01T03:00Z"}"""));
        routes.MapDelete("/switchover", CancelSwitchoverAsync).Describe("Cancel a scheduled switchover", 200, 404, 409);
        routes
            .MapPost("/failover", (HttpRequest request) => SwitchoverAsync(request, isFailover: true))
            .Describe("Promote a member, even if there is no leader", 200, 412)
            .WithMetadata(new EndpointInput("""{"candidate":"b"}"""));
        routes
            .MapPost("/restart", RestartAsync)
            .Describe("Restart PostgreSQL, now or at a given time", 200, 202, 409, 422, 500)
            .WithMetadata(new EndpointInput("""{"schedule":"2099-01-01T03:00Z","restart_pending":true}"""));
        routes.MapDelete("/restart", CancelRestartAsync).Describe("Cancel a scheduled restart", 200, 404);
        routes
            .MapPost("/reinitialize", ReinitializeAsync)
            .Describe("Start to replace the data directory of this replica", 200)
            .WithMetadata(new EndpointInput("""{"force":false,"from_leader":false}"""));
        routes.MapPost("/allow-wal-loss", AllowWalLoss).Describe("Let a repair discard WAL that cannot be saved", 200);
        routes
            .MapPost("/check-promotion", CheckPromotionAsync)
            .WithMetadata(AccessLevel.AnyHost)
            .Describe("Whether this standby cluster has every commit of its source", 200, 409, 412);

        // Patroni acts on this request only on Windows.
        routes.MapPost("/sigterm", () => HttpReply.Text(202, "shutdown scheduled")).Describe("Has no effect", 202);
        routes.MapPost("/citus", RestPipeline.Unsupported).ExcludeFromDescription();
        routes.MapPost("/mpp", RestPipeline.Unsupported).ExcludeFromDescription();
    }

    private HttpReply AllowWalLoss(HttpRequest request)
    {
        const string Message = "for ten minutes, a repair may discard WAL that cannot be saved";
        repairs.AllowWalLoss();
        journal.RecordRequest(Message, request.GetOrigin());
        return HttpReply.Text(200, Message);
    }

    private Task<HttpReply> SwitchoverAsync(HttpRequest request, bool isFailover)
    {
        var body = RequestBody.Parse(request);
        var change = SwitchoverRequestParser.Parse(isFailover, body, IsPaused, loop.UtcNow);
        if (isFailover && change is OperatorRequest.Switchover)
        {
            RestLog.FailoverWithLeader(logger);
        }

        var loopWait = (clusters.LatestStatus?.Settings ?? HaSettings.Default).LoopWait;
        var seconds = Math.Max(MinLeaderChangeSeconds, 2 * (long)loopWait.TotalSeconds);
        var name = change is OperatorRequest.Failover ? "Failover" : "Switchover";
        var timeoutText = $"{name} status unknown after {seconds} seconds; operation may still be in progress";
        return loop.SendAsync(request, change, (TimeSpan.FromSeconds(seconds), timeoutText));
    }

    private async Task<HttpReply> CancelSwitchoverAsync(HttpRequest request)
    {
        var (cluster, deadline) = await clusters.ReadForUpdateAsync(request);
        if (!cluster.Failover.IsScheduled && !cluster.IsUnreadable(DcsRecord.Failover))
        {
            return HttpReply.Text(404, "no switchover is scheduled");
        }

        // Write an empty object instead of deleting the key, because Patroni members watch for a changed value.
        var version = cluster.Failover.Version;
        switch (await dcs.WriteAsync(DcsRecord.Failover, "{}", version, deadline, request.GetStoppingToken()))
        {
            case WriteOutcome.Written:
                journal.RecordRequest("the scheduled switchover was canceled", request.GetOrigin());
                return HttpReply.Text(200, "scheduled switchover deleted");
            case WriteOutcome.Conflict:
                return HttpReply.Text(409, "The switchover was changed concurrently. Try again");
            case WriteOutcome.Unknown or WriteOutcome.Denied:
                return HttpReply.Text(503, "The DCS did not confirm the change. Check GET /cluster before you retry");
            default:
                throw new UnreachableException();
        }
    }

    /// <summary>Responds to an immediate restart only when it has finished, however long that takes.</summary>
    private Task<HttpReply> RestartAsync(HttpRequest request)
    {
        var body = RequestBody.ParseOptional(request);
        return loop.SendAsync(request, RestartRequestParser.Parse(body, IsPaused, loop.UtcNow));
    }

    private Task<HttpReply> CancelRestartAsync(HttpRequest request) =>
        loop.SendAsync(request, new OperatorRequest.CancelRestart());

    private async Task<HttpReply> ReinitializeAsync(HttpRequest request)
    {
        var body = RequestBody.ParseOptional(request);
        var reinitialize = new OperatorRequest.Reinitialize(IsFlagSet(body, "force"), IsFlagSet(body, "from_leader"));

        // The job checks this too, but only after the client has received "reinitialize started".
        if (
            clusters.LatestStatus?.Upstream is { } source
            && await repairs.CheckProgramsAsync(source, request.GetStoppingToken()) is { } problem
        )
        {
            return HttpReply.Text(503, $"can not reinitialize, because {problem}");
        }

        return await loop.SendAsync(request, reinitialize);
    }

    private Task<HttpReply> CheckPromotionAsync(HttpRequest request) =>
        loop.SendAsync(request, new OperatorRequest.CheckPromotion());

    private static bool IsFlagSet(JsonElement? body, string name) =>
        body is not null
        && body.Value.TryGetProperty(name, out var value)
        && ValueParsers.ParseBool(JsonNode.Parse(value.GetRawText())) == true;
}
