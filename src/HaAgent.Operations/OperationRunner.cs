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
/// <param name="cleanUp">Removes the local data of abandoned work. It receives the latest operation.</param>
public sealed class OperationRunner(
    NodeName self,
    IDcs dcs,
    StepExecutor execute,
    Func<ClusterOperation?, Task> cleanUp,
    TimeProvider clock
)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan DcsTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Applies between two steps, when clients may be waiting.</summary>
    private static readonly TimeSpan FastPollInterval = TimeSpan.FromMilliseconds(10);

    private DcsVersion? _cleanedAt;
    private bool _hasHandledRollback;

    /// <summary>Raised after this agent has written a new state.</summary>
    public event Action<ClusterOperation>? Written;

    private ClusterState? Cluster => (dcs.Latest as DcsReading.Available)?.Cluster;

    public bool HasWork(ClusterState cluster) =>
        cluster.Operations.Last is { IsRunning: true } || cluster.OperationsVersion != _cleanedAt;

    /// <summary>Returns when no operation is running, or the DCS is unavailable or was restored.</summary>
    /// <remarks>Calls must not overlap.</remarks>
    public async Task RunAsync(ClusterState cluster, bool isDcsRolledBack, CancellationToken cancellationToken)
    {
        // End an operation that a restored DCS has brought back, because its steps may be long past.
        if (isDcsRolledBack && !_hasHandledRollback && cluster.Operations.Last is { IsOpen: true } stale)
        {
            await WriteAsync(cluster, stale with { State = OperationState.Aborted, Failure = null }, cancellationToken);
            return;
        }

        _hasHandledRollback = isDcsRolledBack;
        await CleanUpAsync(cancellationToken);
        await RunStepsAsync(cancellationToken);
        await CleanUpAsync(cancellationToken);
    }

    private async Task CleanUpAsync(CancellationToken cancellationToken)
    {
        if (_cleanedAt != Cluster?.OperationsVersion && await ReadAsync(cancellationToken) is { } cluster)
        {
            _cleanedAt = cluster.OperationsVersion;
            await cleanUp(cluster.Operations.Last);
        }
    }

    private async Task RunStepsAsync(CancellationToken cancellationToken)
    {
        var (version, since) = (DcsVersion.Absent, Instant.Now(clock));
        while (
            Cluster is { Operations.Last: { IsRunning: true } operation } cluster
            && !cluster.OperationsVersion.IsOlderThan(version)
        )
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

            var isBetweenSteps = operation.Current?.Member == self.Value || Instant.Now(clock) - since < PollInterval;
            await Task.Delay(isBetweenSteps ? FastPollInterval : PollInterval, clock, cancellationToken);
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

        var plan = OperationPlan.For(cluster, operation);
        if (plan.FindObstacle() is not { } obstacle)
        {
            return OperationTransitions.BeginStep(cluster, operation);
        }

        return unchangedFor >= plan.ObstacleTimeout ? OperationTransitions.FinishStep(operation, new(obstacle)) : null;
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

                var delay = Task.Delay(PollInterval, clock, stopping);
                await (next is null ? Task.WhenAny(work, delay) : delay);
                stopping.ThrowIfCancellationRequested();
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
