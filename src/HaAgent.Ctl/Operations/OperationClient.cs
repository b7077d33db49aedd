using System.Text.Json;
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

namespace HaAgent.Ctl.Operations;

/// <summary>Starts, follows, resumes and aborts an operation. The agents carry it out.</summary>
internal sealed class OperationClient(CtlContext context)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(300);

    /// <summary>How long an abort waits for the primary to run again.</summary>
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(2);

    private readonly OperationApi _api = new(context);
    private readonly OperationPreview _preview = new(context);
    private readonly OperationDescriber _describer = new(new OperationApi(context));

    /// <summary>Each poll describes all steps so far, so the lines that were already printed are remembered.</summary>
    private readonly HashSet<string> _printed = [];

    /// <summary>The latest snapshot, which <see cref="ReadAsync"/> replaces.</summary>
    private ClusterState _cluster = ClusterState.Empty;

    /// <summary>Prints the checks and the plan, asks for confirmation, and starts and follows the operation.</summary>
    /// <returns>The operation as it has ended, or waits for the operator; null after a dry run.</returns>
    /// <exception cref="CtlException">The operation was refused or declined, or has failed.</exception>
    public async Task<ClusterOperation?> RunAsync(
        OperationRequest request,
        bool isDryRun,
        bool allowsQuorumLoss = false
    )
    {
        var cluster = await ReadAsync();
        var settings = ClusterConfig.From(cluster).Settings ?? HaSettings.Default;
        var operation = OperationTransitions.Start(cluster, request, context.Clock.GetUtcNow());
        if (request.Target?.Time is { } time)
        {
            Print($"Target: {request.Target.Format(time)}");
        }

        var afterChecks = await _preview.RunChecksAsync(cluster, request, operation, settings);
        await _preview.PrintPlanAsync(cluster, afterChecks, settings, allowsQuorumLoss);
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
        await _preview.PrintPlanAsync(cluster, OperationTransitions.Continue(operation), settings);
        if (!isDryRun)
        {
            await context.ConfirmAsync(
                $"Continue the {operation.Request}?",
                $"Nothing was changed: {operation.Describe()}."
            );
            var resumed = await ChangeAsync(HttpMethod.Post, "resume-operation");

            // Approve what the operator has seen, because the record may have been replaced during the question.
            await ApproveAsync(OperationTransitions.Continue(operation));

            // Print only the steps that follow, and not those that were finished before.
            _printed.Clear();
            _printed.UnionWith(await _describer.DescribeProgressAsync(_cluster, resumed));
            await FollowAsync(resumed);
        }
    }

    /// <summary>Aborts the operation, and waits until any rollback has ended.</summary>
    /// <param name="acceptsLoss">Whether the operator has confirmed the loss of the commits on the new data.</param>
    /// <exception cref="CtlException">The cluster is not as it was before the operation.</exception>
    public async Task AbortAsync(OperationSlot slot, bool acceptsLoss)
    {
        var query = acceptsLoss ? "?accept_loss=true" : "";
        var path = slot == OperationSlot.Backup ? "backup" : $"operation{query}";
        var aborted = await ChangeAsync(HttpMethod.Delete, path);
        _printed.UnionWith(await _describer.DescribeProgressAsync(_cluster, aborted));
        var ended = await WaitAsync(aborted);
        if (ended.State == OperationState.Failed || ended.IsCommitted)
        {
            throw await _describer.DescribeFailureAsync(_cluster, ended);
        }

        // If the operation has stopped a running cluster, the abort succeeds only when the primary is back.
        var wasRunning = ended.Healthy is { Length: > 0 };
        if (ended.Phase >= CutoverPhase.Stopped && wasRunning)
        {
            await WaitForPrimaryAsync(ended);
        }

        Print($"Success: {ended.Describe()}");
    }

    /// <summary>Prints the steps so far, and the state.</summary>
    /// <exception cref="CtlException">The operation has failed or was aborted.</exception>
    public async Task ShowAsync(ClusterOperation operation)
    {
        await ReadAsync();
        Print($"Started: {IsoTime.FormatWithSpace(operation.StartedAt)}");
        (await _describer.DescribeProgressAsync(_cluster, operation)).ForEach(line =>
            context.Terminal.WriteLine($"  {line}")
        );
        await PrintResultAsync(operation);
    }

    /// <summary>Returns the backups in the repository, as the first reachable agent lists them.</summary>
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

    private async Task WaitForPrimaryAsync(ClusterOperation aborted)
    {
        var deadline = context.Clock.GetUtcNow() + StartTimeout;
        while (true)
        {
            var leader = (await TryReadAsync())?.LeaderMember;
            if (leader is { IsRunning: true, Role: PostgresRole.Primary })
            {
                return;
            }

            if (context.Clock.GetUtcNow() > deadline)
            {
                throw new CtlException($"{aborted.Describe()}, but no primary has started. See haagentctl why.");
            }

            await context.SleepAsync(PollInterval);
        }
    }

    /// <summary>
    /// Returns null if the DCS is unavailable. The operation outlasts an outage of the DCS, so the command keeps
    /// following it.
    /// </summary>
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

    /// <summary>
    /// Prints the progress until the operation ends or waits for the operator, and returns its record.
    /// </summary>
    private async Task<ClusterOperation> WaitAsync(ClusterOperation operation)
    {
        while (operation.IsRunning)
        {
            await context.SleepAsync(PollInterval);
            if (await TryReadAsync() is not { } cluster)
            {
                continue;
            }

            // The DCS keeps only the latest operation. Do not report the result of a later one as that of this one.
            var last = cluster.Operations.GetLast(operation.Slot);
            if (last is null || last.StartedAt != operation.StartedAt)
            {
                throw new CtlException("Another operation has begun. haagentctl events shows how this one ended.");
            }

            operation = last;
            PrintOnce(await _describer.DescribeProgressAsync(_cluster, operation));
        }

        return operation;
    }

    /// <exception cref="CtlException">The operation has failed or was aborted.</exception>
    private async Task PrintResultAsync(ClusterOperation operation)
    {
        // The warnings may have scrolled out of sight, and several of them leave work for the operator.
        if (!operation.IsOpen && operation.State != OperationState.RolledBack)
        {
            var warnings = operation.Finished.Select(finished => finished.Outcome.Warning).OfType<string>();
            foreach (var warning in warnings.Distinct())
            {
                Print($"Warning: {warning}");
            }
        }

        if (operation.State is OperationState.Failed or OperationState.Aborted or OperationState.RolledBack)
        {
            throw await _describer.DescribeFailureAsync(_cluster, operation);
        }

        // With --force, a restore waits only if the restored data has a defect.
        if (operation.State == OperationState.Waiting && operation.Request.SkipInspection)
        {
            throw new CtlException(
                "The restored data has a defect, so the cluster keeps its present data. Run haagentctl operation abort and choose an earlier target, or accept the defect with haagentctl operation resume."
            );
        }

        var skipped = operation.Finished.Select(finished => finished.Outcome.NotChecked).Distinct();
        var caveat = StepOutcome.Join(skipped) is { } subjects ? $"; not checked: {subjects}" : "";
        Print($"{(operation.IsOpen ? "Status" : "Success")}: {operation.Describe()}{caveat}");
    }

    /// <summary>
    /// Approves the operation on each member. With <c>commands_from_dcs: false</c>, a member does not trust the record
    /// in the DCS alone. Failures are ignored: a member that needs the approval reports that it is missing.
    /// </summary>
    private async Task ApproveAsync(ClusterOperation operation)
    {
        var body = JsonSerializer.SerializeToNode(operation, OperationJson.Default.ClusterOperation);
        var members = _cluster.Members.Where(member => member.RunsHaAgent);
        await Task.WhenAll(members.Select(member => _api.PostAsync(member, "approve-operation", body?.DeepClone())));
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
            // Try the next member only if the request was not sent. Otherwise it could be carried out twice.
            var reply = await _api.SendAsync(method, member, path, request);
            if (!reply.IsUnsent)
            {
                return OperationApi.Parse(member, reply, type);
            }
        }

        throw new CtlException("No agent can be reached. Check that one is running, and check the ctl settings.");
    }

    private void Print(string line) => context.Terminal.WriteLine(PrintableText.Escape(line));
}
