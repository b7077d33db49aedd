using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Operations;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Operations;
using HaAgent.Operations.Plans;
using HaAgent.Operations.Steps;
using HaAgent.Platform.Http;

namespace HaAgent.Ctl.Operations;

/// <summary>Checks, starts and follows an operation. The agents carry it out.</summary>
internal sealed class OperationClient(CtlContext context)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(15);
    private static readonly TimeSpan ShortTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(2);

    private readonly HashSet<string> _printed = [];
    private readonly Dictionary<StepOutput, string> _outputs = [];
    private ClusterState _cluster = ClusterState.Empty;

    /// <returns>The operation as it has ended, or waits for the operator; null after a dry run.</returns>
    public async Task<ClusterOperation?> RunAsync(OperationRequest request, bool isDryRun)
    {
        var cluster = await ReadAsync();
        var settings = ClusterConfig.From(cluster).Settings ?? HaSettings.Default;
        var operation = OperationTransitions.Start(cluster, request, context.Clock.GetUtcNow());
        if (request.Target?.Time is { } time)
        {
            Print($"Target: {request.Target.Format(time)}");
        }

        if (OperationPlan.For(cluster, operation).FindRefusal(settings) is { } refusal)
        {
            throw Refuse(request, refusal);
        }

        await PrintPlanAsync(cluster, await RunChecksAsync(cluster, operation), settings);
        if (isDryRun)
        {
            Print("This was a dry run. Nothing was changed.");
            return null;
        }

        await context.ConfirmAsync($"Start the {request}?", "Aborted. Nothing was changed.");
        var started = await ChangeAsync(HttpMethod.Post, "operation", operation.Request);
        await ApproveAsync(started);
        Print("The agents continue even if this command is interrupted.");
        return await FollowAsync(started);
    }

    /// <summary>Continues an operation at its current step.</summary>
    public async Task ContinueAsync(ClusterOperation operation, bool isDryRun)
    {
        var cluster = await ReadAsync();
        var settings = ClusterConfig.From(cluster).Settings ?? HaSettings.Default;
        await PrintPlanAsync(cluster, OperationTransitions.Continue(operation), settings);
        if (!isDryRun)
        {
            await context.ConfirmAsync(
                $"Continue the {operation.Request}?",
                $"Nothing was changed: {operation.Describe()}."
            );
            var resumed = await ChangeAsync(HttpMethod.Post, "resume-operation");

            // Approve what the operator has seen, because the record may have been replaced during the question.
            await ApproveAsync(OperationTransitions.Continue(operation));
            _printed.Clear();
            _printed.UnionWith(await DescribeProgressAsync(resumed));
            await FollowAsync(resumed);
        }
    }

    /// <exception cref="CtlException">The cluster is not as it was before the operation.</exception>
    public async Task AbortAsync(OperationSlot slot, bool acceptsLoss)
    {
        var query = acceptsLoss ? "?accept_loss=true" : "";
        var path = slot == OperationSlot.Backup ? "backup" : $"operation{query}";
        var aborted = await ChangeAsync(HttpMethod.Delete, path);
        _printed.UnionWith(await DescribeProgressAsync(aborted));
        var ended = await WaitAsync(aborted);
        if (ended.State == OperationState.Failed || ended.IsCommitted)
        {
            throw await DescribeFailureAsync(ended);
        }

        var deadline = context.Clock.GetUtcNow() + StartTimeout;
        var mustRestart = ended.Phase >= CutoverPhase.Stopped && ended.Healthy is [_, ..];
        while (
            mustRestart && (await TryReadAsync())?.LeaderMember is not { IsRunning: true, Role: PostgresRole.Primary }
        )
        {
            if (context.Clock.GetUtcNow() > deadline)
            {
                throw new CtlException($"{ended.Describe()}, but no primary has started. See haagentctl why.");
            }

            await context.SleepAsync(PollInterval);
        }

        Print($"Success: {ended.Describe()}");
    }

    /// <summary>Prints the steps so far, and the state.</summary>
    /// <exception cref="CtlException">The operation has failed or was aborted.</exception>
    public async Task ShowAsync(ClusterOperation operation)
    {
        await ReadAsync();
        Print($"Started: {IsoTime.FormatWithSpace(operation.StartedAt)}");
        (await DescribeProgressAsync(operation)).ForEach(line => context.Terminal.WriteLine($"  {line}"));
        await PrintResultAsync(operation);
    }

    public Task<BackupInfo[]> ListBackupsAsync() =>
        SendToAnyAsync(HttpMethod.Post, "list-backups", null, OperationJson.Default.BackupInfoArray);

    /// <summary>Prints each step as it begins, until the operation ends.</summary>
    /// <exception cref="CtlException">The operation has failed or was aborted.</exception>
    public async Task<ClusterOperation> FollowAsync(ClusterOperation operation)
    {
        var ended = await WaitAsync(operation);
        await PrintResultAsync(ended);
        return ended;
    }

    private async Task<ClusterState> ReadAsync() => _cluster = await context.Dcs.ReadAsync();

    /// <summary>The operation outlasts an outage of the DCS, so its progress does too.</summary>
    private async Task<ClusterState?> TryReadAsync()
    {
        try
        {
            return await ReadAsync();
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
                cluster.Operations.GetLast(operation.Slot) is { } last && last.StartedAt == operation.StartedAt
                    ? last
                    : throw new CtlException(
                        "Another operation has begun. haagentctl events shows how this one ended."
                    );
            PrintOnce(await DescribeProgressAsync(operation));
        }

        return operation;
    }

    /// <exception cref="CtlException">The operation has failed or was aborted.</exception>
    private async Task PrintResultAsync(ClusterOperation operation)
    {
        // The warnings may have scrolled out of sight, and several of them leave work for the operator.
        var warnings = operation.Finished.Select(finished => finished.Outcome.Warning).OfType<string>();
        foreach (
            var warning in operation.IsOpen || operation.State == OperationState.RolledBack ? [] : warnings.Distinct()
        )
        {
            Print($"Warning: {warning}");
        }

        if (operation.State is OperationState.Failed or OperationState.Aborted or OperationState.RolledBack)
        {
            throw await DescribeFailureAsync(operation);
        }

        // With --force, a restore waits only if the restored data has a defect.
        if (operation is { State: OperationState.Waiting, Request.SkipInspection: true })
        {
            throw new CtlException(
                "The restored data has a defect, so the cluster keeps its present data. Run haagentctl operation abort and choose an earlier target, or accept the defect with haagentctl operation resume."
            );
        }

        var skipped = operation.Finished.Select(finished => finished.Outcome.NotChecked).Distinct();
        var caveat = StepOutcome.Join(skipped) is { } subjects ? $"; not checked: {subjects}" : "";
        Print($"{(operation.IsOpen ? "Status" : "Success")}: {operation.Describe()}{caveat}");
    }

    private async Task<CtlException> DescribeFailureAsync(ClusterOperation operation)
    {
        List<string> lines = [$"{operation.Describe()}.{Quote(await ReadOutputAsync(operation.Failure))}"];
        if (operation.CanContinue)
        {
            var remaining = OperationPlan.For(_cluster, OperationTransitions.Continue(operation)).GetSteps();
            lines.Add("These steps are not done:");
            lines.AddRange(remaining.Select(step => PrintableText.Escape($"  {StepType.Describe(step)}")));
        }

        lines.Add(
            operation switch
            {
                { State: OperationState.RolledBack, IsAborted: true } => "The cluster has its previous data.",
                { Slot: OperationSlot.Backup } => "To try again, run haagentctl operation resume --backup.",
                { State: OperationState.RolledBack } => "To try again, run haagentctl operation resume.",
                _ => "To continue, run haagentctl operation resume.",
            }
        );
        return new(string.Join('\n', lines));
    }

    private async Task<List<string>> DescribeProgressAsync(ClusterOperation operation)
    {
        var lines = new List<string>();
        var steps = operation.Current is { } current
            ? operation.Finished.Append(new(current, new()))
            : operation.Finished;
        foreach (var (index, (step, outcome)) in steps.Where(entry => !StepType.Of(entry.Step).IsCheck).Index())
        {
            Add($"{index + 1}. ", StepType.Describe(step));
            Add("   ", outcome.Note);
            Add("   warning: ", outcome.Warning);
            Add("   failed: ", outcome.Error);
            Array.ForEach((await ReadOutputAsync(outcome))?.Split('\n') ?? [], line => Add("     ", line.Trim()));
        }

        if (operation.IsRunning)
        {
            Add("waiting: ", operation.RollbackObstacle);
            Add("waiting: ", operation.Current is null ? OperationPlan.For(_cluster, operation).FindObstacle() : null);
            Add(
                "   ",
                operation is { Attempts: > 0, Failure: null }
                    ? $"attempt {operation.Attempts} has failed, and is repeated: {operation.AttemptError}"
                    : null
            );
        }

        return lines;

        void Add(string prefix, string? text) =>
            lines.AddRange(text is null ? [] : [PrintableText.Escape(prefix + text)]);
    }

    /// <summary>Fetches the output of a step from its member, because the DCS must not hold it.</summary>
    private async Task<string?> ReadOutputAsync(StepOutcome? outcome)
    {
        if (outcome?.Output is not { } output)
        {
            return null;
        }

        if (!_outputs.ContainsKey(output) && _cluster.FindMember(new(output.Member)) is { } member)
        {
            var body = JsonSerializer.SerializeToNode(output, OperationJson.Default.StepOutput);
            if (await PostAsync(member, "operation-output", body) is { Status: 200 } reply)
            {
                _outputs[output] = reply.Text;
            }
        }

        _outputs.TryAdd(output, $"The log of {output.Member} has the details.");
        return _outputs[output];
    }

    /// <summary>Failures are ignored: a member that needs the approval reports that it is missing.</summary>
    private async Task ApproveAsync(ClusterOperation operation)
    {
        var body = JsonSerializer.SerializeToNode(operation, OperationJson.Default.ClusterOperation);
        var members = _cluster.Members.Where(member => member.RunsHaAgent);
        await Task.WhenAll(members.Select(member => PostAsync(member, "approve-operation", body?.DeepClone())));
    }

    private Task<MemberReply> PostAsync(Member member, string path, JsonNode? body) =>
        context.Api.SendAsync(HttpMethod.Post, member, path, body?.AsObject(), ShortTimeout);

    private static CtlException Refuse(OperationRequest request, string cause, StepOutcome? outcome = null) =>
        new(
            PrintableText.Escape($"The {request} cannot start: {cause}. Nothing was changed.") + Quote(outcome?.Detail)
        );

    private static string Quote(string? output) =>
        string.Concat((output?.Split('\n') ?? []).Select(line => $"\n  {PrintableText.Escape(line.Trim())}"));

    private async Task<ClusterOperation> RunChecksAsync(ClusterState cluster, ClusterOperation operation)
    {
        Print("Checks:");
        Print("  ok       no conflicting operation is running, and the members are ready");
        foreach (
            var step in OperationPlan
                .For(cluster, operation)
                .GetSteps()
                .Where(step => StepType.Of(step).IsCheck)
                .ToList()
        )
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
                null => outcome.Note ?? StepType.Describe(step),
                "" => $"{step.Member} needs no restart",
                var changes => $"{step.Member} needs a restart for {changes}",
            };
            Print($"  ok       {result}");
            if (outcome.Warning is { } warning)
            {
                Print($"  warning  {warning}");
            }

            Array.ForEach(outcome.Detail?.Split('\n') ?? [], line => Print($"           {line.Trim()}"));
            operation = OperationTransitions.FinishStep(operation with { Current = step }, outcome);
        }

        return operation;
    }

    private async Task PrintPlanAsync(ClusterState cluster, ClusterOperation operation, HaSettings settings)
    {
        var plan = OperationPlan.For(cluster, operation);
        var effects = new PlanSideEffects(cluster, operation, settings);
        var replies = await Task.WhenAll(
            effects.MembersToAsk.Select(async member =>
                (member.Name, await context.Api.GetBlockersAsync(member, context.Cancellation))
            )
        );
        var (warnings, pointOfNoReturn) = effects.Describe(replies.ToDictionary());
        warnings.AddRange(operation.IsCommitted ? [] : plan.FindWarnings(settings));
        foreach (var warning in warnings)
        {
            Print($"  warning  {warning}");
        }

        var steps = plan.GetSteps().ToList();
        Print(steps.Count > 0 ? "Steps:" : "Steps: None.");
        foreach (var (index, step) in steps.Index())
        {
            Print($"  {plan.FinishedStepCount + index + 1}. {StepType.Describe(step)}");
        }

        Print(
            steps.Exists(step => StepType.Of(step).InterruptsWrites)
                ? "Interruption of writes: Once, usually for seconds. Clients of a managed PgBouncer only wait."
                : "Interruption of writes: None."
        );
        if (steps.Exists(step => step.Action == StepAction.StopCluster))
        {
            Print("Interruption of reads: Each replica is stopped, with its queries, until its own step has finished.");
        }

        Print($"Point of no return: {pointOfNoReturn}");
    }

    /// <summary>Starts, resumes or aborts an operation, and returns its new record.</summary>
    private Task<ClusterOperation> ChangeAsync(HttpMethod method, string path, OperationRequest? request = null) =>
        SendToAnyAsync(method, path, request, OperationJson.Default.ClusterOperation);

    private async Task<T> SendToAnyAsync<T>(
        HttpMethod method,
        string path,
        OperationRequest? request,
        JsonTypeInfo<T> type
    )
        where T : class
    {
        foreach (var member in (await ReadAsync()).Members.Where(member => member.RunsHaAgent))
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
