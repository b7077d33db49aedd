using System.Text.Json;
using HaAgent.Features;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Operations;
using HaAgent.Operations.Plans;
using HaAgent.Rest.AccessControl;
using HaAgent.Rest.Endpoints;
using HaAgent.Rest.Http;
using HaAgent.Rest.Parsing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace HaAgent.Operations;

/// <summary>Starts, checks and aborts operations, for the clients that may change command settings.</summary>
internal sealed class OperationEndpoints(OperationService service, FeatureContext agent) : IRestEndpoints
{
    public void Map(IEndpointRouteBuilder routes)
    {
        var requests = routes.MapGroup("").WithMetadata(new EndpointInput("""{"kind":"rollout"}"""));
        requests.MapPost("/operation", StartAsync).DescribeJson("Start an operation", 409, 412);
        requests.MapPost("/check-operation", CheckAsync).DescribeJson("Run this member's check for an operation", 412);
        routes.MapPost("/list-backups", ListBackupsAsync).DescribeJson("The backups in the repository", 502);
        routes.MapPost("/resume-operation", ResumeAsync).DescribeJson("Continue a restore or an upgrade", 404, 409);
        routes.MapDelete("/operation", AbortAsync).DescribeJson("Abort the operation", 404, 409);
    }

    private async Task<HttpReply> StartAsync(HttpRequest request)
    {
        var cluster = await AuthorizeAndReadAsync(request);
        var operation = Parse(request, cluster);
        return OperationPlan.For(cluster, operation).FindRefusal(agent.Settings.Current) is { } refusal
            ? HttpReply.Text(412, PrintableText.Escape(refusal))
            : await WriteAsync(request, cluster, operation);
    }

    private async Task<HttpReply> AbortAsync(HttpRequest request)
    {
        var cluster = await AuthorizeAndReadAsync(request);
        if (cluster.Operations.Last is not { CanAbort: true } operation)
        {
            return HttpReply.Text(404, "No operation is running or has failed");
        }

        var aborted = OperationTransitions.Abort(cluster, operation);
        return await WriteAsync(request, cluster, aborted with { Origin = request.GetOrigin() });
    }

    private async Task<HttpReply> ResumeAsync(HttpRequest request)
    {
        var cluster = await AuthorizeAndReadAsync(request);
        return cluster.Operations.Last is { CanContinue: true } operation
            ? await WriteAsync(
                request,
                cluster,
                OperationTransitions.Continue(operation) with
                {
                    Origin = request.GetOrigin(),
                }
            )
            : HttpReply.Text(404, "No operation can be continued");
    }

    private async Task<HttpReply> CheckAsync(HttpRequest request)
    {
        var cluster = await AuthorizeAndReadAsync(request);
        var operation = Parse(request, cluster);
        var plan = OperationPlan.For(cluster, operation);
        if (plan.FindRefusal(agent.Settings.Current) is { } refusal)
        {
            return HttpReply.Text(412, PrintableText.Escape(refusal));
        }

        var check = plan.GetSteps().FirstOrDefault(step => step.IsCheck && step.Member == agent.Identity.Name.Value);
        var outcome = await service.CheckAsync(operation with { Current = check }, request.GetStoppingToken());
        return HttpReply.Json(
            200,
            JsonSerializer.SerializeToUtf8Bytes(outcome ?? new(), OperationJson.Default.StepOutcome)
        );
    }

    private async Task<HttpReply> ListBackupsAsync(HttpRequest request)
    {
        await AuthorizeAndReadAsync(request);
        try
        {
            var backups = await service.Backups.ListAsync(request.GetStoppingToken());
            return HttpReply.Json(
                200,
                JsonSerializer.SerializeToUtf8Bytes(backups, OperationJson.Default.BackupInfoArray)
            );
        }
        catch (StepFailedException e)
        {
            return HttpReply.Text(502, $"{e.Message}\n{e.Outcome.Detail}".TrimEnd());
        }
    }

    private async Task<ClusterState> AuthorizeAndReadAsync(HttpRequest request)
    {
        if (!AccessRules.For(request).GetConfigAccess(request, isAuthorized: true).CanChangeCommands)
        {
            throw new RequestRefusedException(
                403,
                "An unprotected API accepts operations only from loopback. Set restapi.authentication"
            );
        }

        return await service.Runner.ReadAsync(request.GetStoppingToken())
            ?? throw new RequestRefusedException(503, "DCS is not accessible");
    }

    private ClusterOperation Parse(HttpRequest request, ClusterState cluster)
    {
        var body = JsonInput.Deserialize(
            RequestBody.Parse(request).GetRawText(),
            OperationJson.Default.OperationRequest
        ) ?? throw new RequestRefusedException(400, "Invalid request body: see docs/operate/runbooks.md#rest-api");
        return OperationTransitions.Start(cluster, body, agent.Clock.GetUtcNow()) with { Origin = request.GetOrigin() };
    }

    private async Task<HttpReply> WriteAsync(HttpRequest request, ClusterState cluster, ClusterOperation operation) =>
        await service.Runner.WriteAsync(cluster, operation, request.GetStoppingToken()) switch
        {
            WriteOutcome.Written => HttpReply.Json(
                200,
                JsonSerializer.SerializeToUtf8Bytes(operation, OperationJson.Default.ClusterOperation)
            ),
            WriteOutcome.Conflict => HttpReply.Text(409, "The operation has changed in the meantime. Try again"),
            _ => HttpReply.Text(503, "The DCS did not confirm the change. Run haagentctl operation status"),
        };
}
