using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using HaAgent.Client.Requests;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Operations;
using HaAgent.Model.Settings;
using HaAgent.Operations;
using HaAgent.Operations.Plans;

namespace HaAgent.Ctl.Operations;

/// <summary>Checks, starts and follows an operation. The agents carry it out.</summary>
internal sealed class OperationClient(CtlContext context)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(3);

    public async Task RunAsync(OperationRequest request, bool isDryRun)
    {
        var cluster = await context.Dcs.ReadAsync();
        var settings = ClusterConfig.From(cluster).Settings ?? HaSettings.Default;
        var operation = OperationTransitions.Start(cluster, request, context.Clock.GetUtcNow());
        if (OperationPlan.For(cluster, operation).FindRefusal(settings) is { } refusal)
        {
            throw Refuse(request, refusal);
        }

        var plan = OperationPlan.For(cluster, await RunChecksAsync(cluster, operation));
        PrintPlan(plan, settings);
        if (isDryRun)
        {
            Print("This was a dry run. Nothing was changed.");
            return;
        }

        await context.ConfirmAsync($"Start the {request}?", "Aborted. Nothing was changed.");
        var started = await SendToAnyAsync(
            HttpMethod.Post,
            "operation",
            request,
            OperationJson.Default.ClusterOperation
        );
        Print("The agents continue even if this command is interrupted.");
        await FollowAsync(started);
    }

    public async Task AbortAsync()
    {
        var aborted = await SendToAnyAsync(
            HttpMethod.Delete,
            "operation",
            null,
            OperationJson.Default.ClusterOperation
        );
        Print($"Success: {aborted.Describe()}");
    }

    public Task<BackupInfo[]> ListBackupsAsync() =>
        SendToAnyAsync(HttpMethod.Post, "list-backups", null, OperationJson.Default.BackupInfoArray);

    /// <summary>Prints each step as it begins, until the operation ends.</summary>
    /// <exception cref="CtlException">The operation has failed or was aborted.</exception>
    public async Task FollowAsync(ClusterOperation operation)
    {
        var printed = new HashSet<string>();
        while (operation.IsRunning)
        {
            await context.SleepAsync(PollInterval);
            var cluster = await context.Dcs.ReadAsync();
            operation =
                cluster.Operations.Last is { } last && last.StartedAt == operation.StartedAt
                    ? last
                    : throw new CtlException(
                        "Another operation has begun. haagentctl events shows how this one ended."
                    );
            foreach (var line in DescribeProgress(cluster, operation).Where(printed.Add))
            {
                Print($"{context.FormatCurrentTime()} {line}");
            }
        }

        PrintResult(operation);
    }

    /// <exception cref="CtlException">The operation has failed or was aborted.</exception>
    public void PrintResult(ClusterOperation operation)
    {
        if (operation.State is OperationState.Failed or OperationState.Aborted)
        {
            throw new CtlException(
                $"{operation.Describe()}.{Quote(operation.Failure)}\nTo continue, run haagentctl operation resume."
            );
        }

        Print($"{(operation.IsRunning ? "Status" : "Success")}: {operation.Describe()}");
    }

    public static IEnumerable<string> DescribeProgress(ClusterState cluster, ClusterOperation operation)
    {
        var lines = operation
            .Finished.Select(finished => finished.Step)
            .Append(operation.Current)
            .Where(step => step is { IsCheck: false })
            .Select((step, index) => PrintableText.Escape($"{index + 1}. {step}"));
        return
            operation is { IsRunning: true, Current: null }
            && OperationPlan.For(cluster, operation).FindObstacle() is { } obstacle
            ? lines.Append(PrintableText.Escape($"waiting: {obstacle}"))
            : lines;
    }

    private static CtlException Refuse(OperationRequest request, string cause, StepOutcome? outcome = null) =>
        new(PrintableText.Escape($"The {request} cannot start: {cause}. Nothing was changed.") + Quote(outcome));

    private static string Quote(StepOutcome? outcome) =>
        outcome?.Detail is { } detail ? $"\n  {PrintableText.Escape(detail, keep: "\n")}" : "";

    private async Task<ClusterOperation> RunChecksAsync(ClusterState cluster, ClusterOperation operation)
    {
        Print("Checks:");
        Print("  ok       no other operation is running, and the members are ready");
        foreach (var step in OperationPlan.For(cluster, operation).GetSteps().Where(step => step.IsCheck).ToList())
        {
            var member = cluster.Members.First(member => member.Name.Value == step.Member);
            var reply = await SendAsync(HttpMethod.Post, member, "check-operation", operation.Request);
            var outcome = Parse(member, reply, OperationJson.Default.StepOutcome);
            if (outcome.Error is { } error)
            {
                throw Refuse(operation.Request, $"on {step.Member}, {error}", outcome);
            }

            var result = outcome.Pending?.ToString() switch
            {
                null => $"{step}",
                "" => $"{step.Member} needs no restart",
                var changes => $"{step.Member} needs a restart for {changes}",
            };
            Print($"  ok       {result}");
            operation = OperationTransitions.FinishStep(operation with { Current = step }, outcome);
        }

        return operation;
    }

    private void PrintPlan(OperationPlan plan, HaSettings settings)
    {
        foreach (var warning in plan.FindWarnings(settings))
        {
            Print($"  warning  {warning}");
        }

        var steps = plan.GetSteps().ToList();
        Print(steps.Count > 0 ? "Steps:" : "Steps: None.");
        foreach (var (index, step) in steps.Index())
        {
            Print($"  {index + 1}. {step}");
        }

        Print(
            steps.Exists(step => step.Action is StepAction.Switchover or StepAction.RestartLeader)
                ? "Interruption of writes: Once, usually for seconds. Clients of a managed PgBouncer only wait."
                : "Interruption of writes: None."
        );
        Print($"Point of no return: {plan.PointOfNoReturn}");
    }

    private async Task<T> SendToAnyAsync<T>(
        HttpMethod method,
        string path,
        OperationRequest? request,
        JsonTypeInfo<T> type
    )
        where T : class
    {
        foreach (var member in (await context.Dcs.ReadAsync()).Members.Where(member => member.RunsHaAgent))
        {
            if (await SendAsync(method, member, path, request) is { IsUnsent: false } reply)
            {
                return Parse(member, reply, type);
            }
        }

        throw new CtlException("No agent can be reached. Check that one is running, and check the ctl settings.");
    }

    private Task<MemberReply> SendAsync(HttpMethod method, Member member, string path, OperationRequest? request)
    {
        var body = request is null
            ? null
            : JsonSerializer.SerializeToNode(request, OperationJson.Default.OperationRequest);
        return context.Api.SendAsync(method, member, path, body?.AsObject(), RequestTimeout);
    }

    private static T Parse<T>(Member member, MemberReply reply, JsonTypeInfo<T> type)
        where T : class =>
        (reply.Status == 200 ? JsonInput.Deserialize(reply.Text, type) : null)
        ?? throw new CtlException($"The request to {member.Name} has failed: {reply.Describe()}");

    private void Print(string line) => context.Terminal.WriteLine(PrintableText.Escape(line));
}
