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
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(15);

    private readonly HashSet<string> _printed = [];

    /// <returns>The operation as it has ended, or waits for the operator; null after a dry run.</returns>
    public async Task<ClusterOperation?> RunAsync(OperationRequest request, bool isDryRun)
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
            return null;
        }

        await context.ConfirmAsync($"Start the {request}?", "Aborted. Nothing was changed.");
        var started = await SendToAnyAsync(
            HttpMethod.Post,
            "operation",
            operation.Request,
            OperationJson.Default.ClusterOperation
        );
        Print("The agents continue even if this command is interrupted.");
        return await FollowAsync(started);
    }

    /// <summary>Continues an operation at its current step.</summary>
    public async Task ContinueAsync(ClusterOperation operation, bool isDryRun)
    {
        var cluster = await context.Dcs.ReadAsync();
        PrintPlan(
            OperationPlan.For(cluster, OperationTransitions.Continue(operation)),
            ClusterConfig.From(cluster).Settings ?? HaSettings.Default
        );
        if (!isDryRun)
        {
            await context.ConfirmAsync(
                $"Continue the {operation.Request}?",
                $"Nothing was changed: {operation.Describe()}."
            );
            _printed.UnionWith(DescribeProgress(cluster, operation));
            await FollowAsync(
                await SendToAnyAsync(HttpMethod.Post, "resume-operation", null, OperationJson.Default.ClusterOperation)
            );
        }
    }

    public async Task AbortAsync()
    {
        var aborted = await SendToAnyAsync(
            HttpMethod.Delete,
            "operation",
            null,
            OperationJson.Default.ClusterOperation
        );
        _printed.UnionWith(DescribeProgress(ClusterState.Empty, aborted));
        var ended = await WaitAsync(aborted);
        if (ended.State == OperationState.Failed)
        {
            PrintResult(ended);
        }

        Print($"Success: {ended.Describe()}");
    }

    public Task<BackupInfo[]> ListBackupsAsync() =>
        SendToAnyAsync(HttpMethod.Post, "list-backups", null, OperationJson.Default.BackupInfoArray);

    /// <summary>Prints each step as it begins, until the operation ends.</summary>
    /// <exception cref="CtlException">The operation has failed or was aborted.</exception>
    public async Task<ClusterOperation> FollowAsync(ClusterOperation operation)
    {
        var ended = await WaitAsync(operation);
        PrintResult(ended);
        return ended;
    }

    /// <summary>The operation outlasts an outage of the DCS, so its progress does too.</summary>
    private async Task<ClusterState?> TryReadAsync()
    {
        try
        {
            return await context.Dcs.ReadAsync();
        }
        catch (CtlException e)
        {
            PrintOnce([$"waiting: {e.Message}"]);
            return null;
        }
    }

    private void PrintOnce(IEnumerable<string> lines)
    {
        foreach (var line in lines.Where(_printed.Add))
        {
            context.Terminal.WriteLine($"{context.FormatCurrentTime()} {line}");
        }
    }

    private async Task<ClusterOperation> WaitAsync(ClusterOperation operation)
    {
        while (operation.IsRunning)
        {
            await context.SleepAsync(PollInterval);
            if (await TryReadAsync() is not { } cluster)
            {
                continue;
            }

            operation =
                cluster.Operations.Last is { } last && last.StartedAt == operation.StartedAt
                    ? last
                    : throw new CtlException(
                        "Another operation has begun. haagentctl events shows how this one ended."
                    );
            PrintOnce(DescribeProgress(cluster, operation));
        }

        return operation;
    }

    /// <exception cref="CtlException">The operation has failed or was aborted.</exception>
    public void PrintResult(ClusterOperation operation)
    {
        if (operation is { State: OperationState.RolledBack, IsAborted: true })
        {
            throw new CtlException($"{operation.Describe()}. The cluster has its previous data.");
        }

        if (operation.State is OperationState.Failed or OperationState.Aborted or OperationState.RolledBack)
        {
            var purpose = operation.State == OperationState.RolledBack ? "try again" : "continue";
            throw new CtlException(
                $"{operation.Describe()}.{Quote(operation.Failure)}\nTo {purpose}, run haagentctl operation resume."
            );
        }

        Print($"{(operation.IsOpen ? "Status" : "Success")}: {operation.Describe()}");
    }

    public static IEnumerable<string> DescribeProgress(ClusterState cluster, ClusterOperation operation)
    {
        var steps = operation.Current is { } current
            ? operation.Finished.Append(new(current, new()))
            : operation.Finished;
        var lines = steps.Where(entry => !entry.Step.IsCheck).SelectMany(DescribeStep);
        return
            operation is { IsRunning: true, Current: null }
            && OperationPlan.For(cluster, operation).FindObstacle() is { } obstacle
            ? lines.Append(PrintableText.Escape($"waiting: {obstacle}"))
            : lines;
    }

    private static IEnumerable<string> DescribeStep(FinishedStep entry, int index)
    {
        yield return PrintableText.Escape($"{index + 1}. {entry.Step}");
        if (entry.Outcome.Note is { } note)
        {
            yield return PrintableText.Escape($"   {note}");
        }

        if (entry.Outcome.Warning is { } warning)
        {
            yield return PrintableText.Escape($"   warning: {warning}") + Quote(entry.Outcome);
        }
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
                null => outcome.Note ?? $"{step}",
                "" => $"{step.Member} needs no restart",
                var changes => $"{step.Member} needs a restart for {changes}",
            };
            Print($"  ok       {result}");
            if (outcome.Warning is { } warning)
            {
                Print($"  warning  {warning}");
            }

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
            Print($"  {plan.FinishedStepCount + index + 1}. {step}");
        }

        Print(
            steps.Exists(step =>
                step.Action is StepAction.Switchover or StepAction.RestartLeader or StepAction.StopCluster
            )
                ? "Interruption of writes: Once, usually for seconds. Clients of a managed PgBouncer only wait."
                : "Interruption of writes: None."
        );
        if (steps.Exists(step => step.Action == StepAction.StopCluster))
        {
            Print("Interruption of reads: Each replica is stopped, with its queries, until its own step has finished.");
        }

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
