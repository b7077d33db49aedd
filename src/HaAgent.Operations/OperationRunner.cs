using System.Text.Json;
using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Model.Values;
using HaAgent.Operations.Plans;

namespace HaAgent.Operations;

/// <summary>Executes the current step of an operation on this member.</summary>
/// <returns>Null if the step no longer applies.</returns>
/// <exception cref="StepFailedException">The step has failed.</exception>
public delegate Task<StepOutcome?> StepExecutor(ClusterOperation operation, CancellationToken cancellationToken);

/// <summary>Advances the operation. Every agent runs one, and each change is a compare-and-set.</summary>
public sealed class OperationRunner(NodeName self, IDcs dcs, StepExecutor execute, TimeProvider clock)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan DcsTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Long enough for a failover or a reboot.</summary>
    private static readonly TimeSpan ObstacleTimeout = TimeSpan.FromMinutes(5);

    /// <summary>Raised after this agent has written a new state.</summary>
    public event Action<ClusterOperation>? Written;

    private ClusterState? Cluster => (dcs.Latest as DcsReading.Available)?.Cluster;

    /// <summary>Returns when no operation is running, or the DCS is unavailable. Calls must not overlap.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var (version, since) = (DcsVersion.Absent, Instant.Now(clock));
        while (Cluster is { Operations.Last: { IsRunning: true } operation } cluster)
        {
            if (cluster.OperationsVersion != version)
            {
                (version, since) = (cluster.OperationsVersion, Instant.Now(clock));
            }

            if (operation.Current?.Member == self.Value)
            {
                await RunStepAsync(cluster, operation, cancellationToken);
            }
            else if (Advance(cluster, operation, Instant.Now(clock) - since) is { } next)
            {
                await WriteAsync(cluster, next, cancellationToken);
            }

            await Task.Delay(PollInterval, clock, cancellationToken);
        }
    }

    /// <summary>Stores the operation if the record has not changed since the snapshot.</summary>
    public async Task<WriteOutcome> WriteAsync(
        ClusterState cluster,
        ClusterOperation operation,
        CancellationToken cancellationToken
    )
    {
        var record = OperationTransitions.Apply(cluster.Operations, operation);
        var outcome = await dcs.WriteAsync(
            DcsRecord.Operation,
            JsonSerializer.Serialize(record, OperationJson.Default.OperationRecord),
            cluster.OperationsVersion,
            Instant.Now(clock) + DcsTimeout,
            cancellationToken
        );
        if (outcome == WriteOutcome.Written)
        {
            Written?.Invoke(operation);
        }

        return outcome;
    }

    /// <summary>Returns a linearizable snapshot, or null if the DCS is unavailable.</summary>
    public async Task<ClusterState?> ReadAsync(CancellationToken cancellationToken) =>
        (await dcs.ReadFreshAsync(Instant.Now(clock) + DcsTimeout, cancellationToken) as DcsReading.Available)?.Cluster;

    /// <summary>Executes the current step without recording it. A failure is returned as the outcome.</summary>
    public async Task<StepOutcome?> ExecuteAsync(ClusterOperation operation, CancellationToken cancellationToken)
    {
        try
        {
            return await execute(operation, cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            return null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return (e as StepFailedException)?.Outcome ?? new("a query or a file access has failed", e.Message);
        }
    }

    private static ClusterOperation? Advance(ClusterState cluster, ClusterOperation operation, TimeSpan unchangedFor)
    {
        if (operation.Current is { } step)
        {
            var isAgentGone = cluster.FindMember(new(step.Member)) is null;
            return isAgentGone ? OperationTransitions.FinishStep(operation, outcome: null) : null;
        }

        if (OperationPlan.For(cluster, operation).FindObstacle() is not { } obstacle)
        {
            return OperationTransitions.BeginStep(cluster, operation);
        }

        return unchangedFor > ObstacleTimeout ? OperationTransitions.FinishStep(operation, new(obstacle)) : null;
    }

    private async Task RunStepAsync(ClusterState cluster, ClusterOperation operation, CancellationToken stopping)
    {
        // The cache may still show a step that has finished or was aborted.
        if ((await ReadAsync(stopping))?.OperationsVersion != cluster.OperationsVersion)
        {
            return;
        }

        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        var work = ExecuteAsync(operation, cancellation.Token);
        try
        {
            // The step continues during a DCS outage, and its outcome is written afterward.
            while (Cluster is not { } latest || latest.OperationsVersion == cluster.OperationsVersion)
            {
                var next = work.IsCompleted ? OperationTransitions.FinishStep(operation, await work) : null;
                if (next is not null && await WriteAsync(cluster, next, stopping) == WriteOutcome.Written)
                {
                    return;
                }

                await Task.Delay(PollInterval, clock, stopping);
            }
        }
        finally
        {
#pragma warning disable CA1849 // CancelAsync would leave the simulator's only thread.
            cancellation.Cancel();
#pragma warning restore CA1849
            await work;
        }
    }
}
