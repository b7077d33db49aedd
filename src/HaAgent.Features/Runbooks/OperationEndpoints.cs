using System.Text.Json.Serialization.Metadata;
using HaAgent.Hosting.Rest.AccessControl;
using HaAgent.Hosting.Rest.Endpoints;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Hosting.Rest.Parsing;
using HaAgent.Hosting.Settings;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Operations;
using HaAgent.Operations;
using HaAgent.Operations.Plans;
using HaAgent.Operations.Steps;
using HaAgent.Runtime.Status;

namespace HaAgent.Features.Runbooks;

/// <summary>Starts, checks and aborts operations, for the clients that may change command settings.</summary>
internal sealed class OperationEndpoints(
    OperationService service,
    NodeIdentity identity,
    SettingsSource settings,
    StatusCache statuses,
    TimeProvider clock
) : IRestEndpoints
{
    private const string AcceptLoss = "accept_loss";

    public void Map(IEndpointRouteBuilder routes)
    {
        var requests = routes.MapGroup("").WithMetadata(new EndpointInput("""{"kind":"rollout"}"""));
        requests.MapPost("/operation", StartAsync).DescribeJson("Start an operation", 409, 412);
        requests.MapPost("/check-operation", CheckAsync).DescribeJson("Run this member's check for an operation", 412);
        routes.MapPost("/list-backups", ListBackupsAsync).DescribeJson("The backups in the repository", 502);
        routes.MapPost("/resume-operation", ResumeAsync).DescribeJson("Continue a restore or an upgrade", 404, 409);
        routes
            .MapDelete("/operation", AbortRunbookAsync)
            .WithMetadata(new EndpointInput(Query: [AcceptLoss]))
            .DescribeJson("Abort the operation", 404, 409);
        routes.MapDelete("/backup", AbortBackupAsync).DescribeJson("Abort the backup or the restore test", 404, 409);
        routes
            .MapPost("/approve-operation", ApproveAsync)
            .WithMetadata(AccessLevel.AnyHost, new EndpointInput("{}"))
            .Describe("Let this member discard data for the operation that another response has returned", 200);
        routes
            .MapPost("/operation-output", ReadOutputAsync)
            .WithMetadata(new EndpointInput("""{"member":"a","id":1}"""))
            .Describe("The output of a step that this member has executed", 200, 404);
    }

    private async Task<HttpReply> StartAsync(HttpRequest request)
    {
        var cluster = await AuthorizeAndReadAsync(request);
        var operation = Parse(request, cluster);
        var plan = OperationPlan.For(cluster, operation);
        var remembered = statuses.Latest?.KnownMembers ?? [];
        return (plan.FindRefusal(settings.Current) ?? plan.FindUnknownMember(remembered)) is { } refusal
            ? HttpReply.Text(412, PrintableText.Escape(refusal))
            : await WriteAsync(request, cluster, operation);
    }

    private async Task<HttpReply> ApproveAsync(HttpRequest request)
    {
        // If the DCS is trusted, another agent sends the approval. It has no effect unless the DCS has the operation.
        if (!service.TrustsDcs)
        {
            await AuthorizeAsync(request);
        }

        var operation = ReadBody(request, OperationJson.Default.ClusterOperation);
        try
        {
            service.Approve(operation);
            return HttpReply.Text(200, "Approved");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return HttpReply.Text(500, $"The approval cannot be saved; check the disk ({e.Message})");
        }
    }

    private async Task<HttpReply> ReadOutputAsync(HttpRequest request)
    {
        await AuthorizeAsync(request);
        var text = service.Local.ReadOutput(ReadBody(request, OperationJson.Default.StepOutput).Id);
        return HttpReply.Text(text is null ? 404 : 200, text ?? "The output is not on this member");
    }

    private Task<HttpReply> AbortRunbookAsync(HttpRequest request) => AbortAsync(request, OperationSlot.Runbook);

    private Task<HttpReply> AbortBackupAsync(HttpRequest request) => AbortAsync(request, OperationSlot.Backup);

    private async Task<HttpReply> AbortAsync(HttpRequest request, OperationSlot slot)
    {
        var cluster = await AuthorizeAndReadAsync(request);
        if (cluster.Operations.GetLast(slot) is not { CanAbort: true } operation)
        {
            return HttpReply.Text(404, "No operation is running or has failed");
        }

        // The new primary may have been lost after the operator was asked.
        var aborted = OperationTransitions.Abort(cluster, operation);
        return aborted is { IsCommitted: true, IsRollingBack: true } && request.Query[AcceptLoss] != "true"
            ? HttpReply.Text(
                409,
                "An abort would now lose the commits on the new data. Confirm it again, or send accept_loss=true"
            )
            : await WriteAsync(request, cluster, aborted);
    }

    private async Task<HttpReply> ResumeAsync(HttpRequest request)
    {
        var cluster = await AuthorizeAndReadAsync(request);
        return cluster.Operations.Last is { CanContinue: true } operation
            ? await WriteAsync(request, cluster, OperationTransitions.Continue(operation))
            : HttpReply.Text(404, "No operation can be continued");
    }

    private async Task<HttpReply> CheckAsync(HttpRequest request)
    {
        var cluster = await AuthorizeAndReadAsync(request);
        var operation = Parse(request, cluster);
        var plan = OperationPlan.For(cluster, operation);
        if (plan.FindRefusal(settings.Current) is { } refusal)
        {
            return HttpReply.Text(412, PrintableText.Escape(refusal));
        }

        // Each member runs only its own check, so the client asks all of them.
        var check = plan.GetSteps()
            .FirstOrDefault(step => StepType.Of(step).IsCheck && step.Member == identity.Name.Value);
        var outcome = check is null
            ? null
            : await service.CheckAsync(cluster, operation, check, request.GetStoppingToken());
        return HttpReply.Ok(outcome ?? new(), OperationJson.Default.StepOutcome);
    }

    private async Task<HttpReply> ListBackupsAsync(HttpRequest request)
    {
        var cluster = await AuthorizeAndReadAsync(request);
        try
        {
            var backups = await service.Backups.ListWithStatusAsync(
                cluster.LastPrimaryTimeline,
                request.GetStoppingToken()
            );
            return HttpReply.Ok(backups, OperationJson.Default.BackupInfoArray);
        }
        catch (StepFailedException e)
        {
            return HttpReply.Text(502, $"{e.Message}\n{e.Outcome.Detail}".TrimEnd());
        }
    }

    /// <summary>Operations can delete data, so they need the same access as the settings that run commands.</summary>
    private static async Task AuthorizeAsync(HttpRequest request)
    {
        if (await AccessRules.For(request).FindCommandRefusalAsync(request) is { } refusal)
        {
            throw new RequestRefusedException(403, $"An operation can run commands and delete data. {refusal}");
        }
    }

    private static T ReadBody<T>(HttpRequest request, JsonTypeInfo<T> type)
        where T : class =>
        JsonInput.Deserialize(RequestBody.Parse(request).GetRawText(), type)
        ?? throw new RequestRefusedException(400, "Invalid request body: see docs/maintain/rollouts.md#rest-api");

    private async Task<ClusterState> AuthorizeAndReadAsync(HttpRequest request)
    {
        await AuthorizeAsync(request);
        return await service.Runners[OperationSlot.Runbook].ReadAsync(request.GetStoppingToken())
            ?? throw new RequestRefusedException(503, "DCS is not accessible");
    }

    private ClusterOperation Parse(HttpRequest request, ClusterState cluster) =>
        OperationTransitions.Start(
            cluster,
            ReadBody(request, OperationJson.Default.OperationRequest),
            clock.GetUtcNow()
        );

    private async Task<HttpReply> WriteAsync(HttpRequest request, ClusterState cluster, ClusterOperation operation)
    {
        operation = operation with
        {
            Origin = request.GetOrigin(),
            // The runner aborts the operations that a restored DCS has brought back, but must spare this one.
            IsAfterDcsRollback = statuses.Latest?.IsDcsRolledBack == true,
        };
        var outcome = await service.Runners[operation.Slot].WriteAsync(cluster, operation, request.GetStoppingToken());
        if (outcome == WriteOutcome.Written)
        {
            await service.ForwardApprovalAsync(cluster, operation);
        }

        return outcome switch
        {
            WriteOutcome.Written => HttpReply.Ok(operation, OperationJson.Default.ClusterOperation),
            WriteOutcome.Conflict => HttpReply.Text(409, "The operation has changed in the meantime. Try again"),
            _ => HttpReply.Text(503, "The DCS did not confirm the change. Run haagentctl operation status"),
        };
    }
}
