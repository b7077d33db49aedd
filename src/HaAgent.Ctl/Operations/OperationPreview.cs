using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Operations;
using HaAgent.Model.Settings;
using HaAgent.Operations;
using HaAgent.Operations.Plans;
using HaAgent.Operations.Steps;

namespace HaAgent.Ctl.Operations;

/// <summary>Shows what an operation would do, before the operator confirms it. Nothing is changed.</summary>
internal sealed class OperationPreview(CtlContext context)
{
    private readonly OperationApi _api = new(context);

    /// <summary>Has the members run the checks of the operation, and prints their results.</summary>
    /// <param name="request">The request as the operator gave it.</param>
    /// <returns>The operation with the outcomes of its checks, on which the remaining steps depend.</returns>
    /// <exception cref="CtlException">The operation cannot start.</exception>
    public async Task<ClusterOperation> RunChecksAsync(
        ClusterState cluster,
        OperationRequest request,
        ClusterOperation operation,
        HaSettings settings
    )
    {
        if (OperationPlan.For(cluster, operation).FindRefusal(settings) is { } refusal)
        {
            throw Refuse(request, refusal);
        }

        Print("Checks:");
        Print("  ok       no conflicting operation is running, and the members are ready");
        var checks = OperationPlan.For(cluster, operation).GetSteps().Where(step => StepType.Of(step).IsCheck).ToList();
        foreach (var step in checks)
        {
            var member = cluster.Members.First(member => member.Name.Value == step.Member);
            var reply = await _api.SendAsync(HttpMethod.Post, member, "check-operation", operation.Request);
            var outcome = OperationApi.Parse(member, reply, OperationJson.Default.StepOutcome);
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

            foreach (var line in outcome.Detail?.Split('\n') ?? [])
            {
                Print($"           {line.Trim()}");
            }

            operation = OperationTransitions.FinishStep(operation with { Current = step }, outcome);
        }

        // Only the checks show whether a rollout switches over.
        return OperationPlan.For(cluster, operation).FindSlotLoss() is { } loss
            ? throw Refuse(request, loss)
            : operation;
    }

    /// <summary>Prints the warnings, the remaining steps, the interruptions and the point of no return.</summary>
    /// <exception cref="CtlException">The DCS needs the host of the member that would be drained.</exception>
    public async Task PrintPlanAsync(
        ClusterState cluster,
        ClusterOperation operation,
        HaSettings settings,
        bool allowsQuorumLoss = false
    )
    {
        var quorum = await CheckQuorumAsync(cluster, operation.Request, allowsQuorumLoss);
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
            quorum switch
            {
                QuorumOutcome.Lost => "Interruption of writes: For as long as the DCS server on that host is stopped.",
                _ when steps.Exists(step => StepType.Of(step).InterruptsWrites) =>
                    "Interruption of writes: Once, usually for seconds. Clients of a managed PgBouncer only wait.",
                QuorumOutcome.Unknown => "Interruption of writes: Only if the DCS loses its quorum with that host.",
                _ => "Interruption of writes: None.",
            }
        );
        if (steps.Exists(step => step.Action == StepAction.StopCluster))
        {
            Print("Interruption of reads: Each replica is stopped, with its queries, until its own step has finished.");
        }

        Print($"Point of no return: {pointOfNoReturn}");
    }

    /// <summary>Only a drain prepares the stop of a host, which may also run a server of the DCS.</summary>
    private async Task<QuorumOutcome> CheckQuorumAsync(ClusterState cluster, OperationRequest request, bool allowsLoss)
    {
        if (request is not { Kind: OperationKind.Drain, Member: { } member })
        {
            return QuorumOutcome.Kept;
        }

        var (outcome, problem) = await DrainQuorum.CheckAsync(context, cluster, new(member));
        if (outcome == QuorumOutcome.Lost && !allowsLoss)
        {
            throw Refuse(
                request,
                $"{problem}, which ends all writes. Repair or add a DCS server first. If the one on that host keeps running, use --allow-quorum-loss"
            );
        }

        if (problem is not null)
        {
            Print($"  warning  {problem}");
        }

        return outcome;
    }

    private static CtlException Refuse(OperationRequest request, string cause, StepOutcome? outcome = null) =>
        new(
            PrintableText.Escape($"The {request} cannot start: {cause}. Nothing was changed.")
                + QuoteOutput(outcome?.Detail)
        );

    /// <summary>Formats the output of a step as indented lines, to be appended to an error message.</summary>
    public static string QuoteOutput(string? output) =>
        string.Concat((output?.Split('\n') ?? []).Select(line => $"\n  {PrintableText.Escape(line.Trim())}"));

    private void Print(string line) => context.Terminal.WriteLine(PrintableText.Escape(line));
}
