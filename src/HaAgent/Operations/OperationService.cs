using HaAgent.Diagnostics.Events;
using HaAgent.Features;
using HaAgent.Model.Events;
using HaAgent.Model.Operations;
using HaAgent.Runtime.Operations;
using HaAgent.Runtime.Requests;
using HaAgent.Runtime.Status;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace HaAgent.Operations;

/// <summary>Runs this member's part of the operations on the thread pool, and records their events.</summary>
internal sealed partial class OperationService : BackgroundService
{
    private readonly FeatureContext _agent;
    private readonly MemberSteps _steps;
    private readonly ILogger _logger;
    private volatile TaskCompletionSource _wake = new();

    public OperationService(FeatureContext agent, RequestQueue requests)
    {
        var member = new LocalMember(agent.Status, requests, agent.Postgres, agent.Dcs, agent.Settings, agent.Clock);
        _agent = agent;
        _steps = new MemberSteps(member, agent.Postgres.Restarts);
        _logger = agent.Log.CreateLogger("HaAgent.Operations");
        Runner = new OperationRunner(agent.Identity.Name, agent.Dcs, ExecuteStepAsync, agent.Clock);
        Runner.Written += Report;
        agent.Status.Published += OnPublished;
    }

    public OperationRunner Runner { get; }

    private Task<StepOutcome?> ExecuteStepAsync(ClusterOperation operation, CancellationToken cancellationToken) =>
        _steps.ExecuteAsync(operation, cancellationToken);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                _wake = new(TaskCreationOptions.RunContinuationsAsynchronously);
                await _wake.Task.WaitAsync(stoppingToken);
                await Runner.RunAsync(stoppingToken);
            }
            catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                LogInternalError(_logger, e); // An exception would stop the host, and with it PostgreSQL.
            }
        }
    }

    private void OnPublished(NodeStatus status)
    {
        if (status is { Cluster.Operations.Last.IsRunning: true, IsDcsRolledBack: false })
        {
            _wake.TrySetResult();
        }
    }

    private void Report(ClusterOperation operation)
    {
        if (operation is { IsRunning: true, Current: null })
        {
            return;
        }

        var (now, message, hasFailed) = (_agent.Clock.GetUtcNow(), operation.Describe(), operation.Failure is not null);
        LogProgress(_logger, hasFailed ? LogLevel.Error : LogLevel.Information, message);
        var entry = new ClusterEvent
        {
            Id = EventIdentity.Create(_agent.Identity.Name, now.UtcTicks, message),
            Time = now,
            Member = operation.Current?.Member ?? _agent.Identity.Name.Value,
            Kind = EventKinds.Operation,
            Message = message,
            Warning = hasFailed,
            Initiator = EventInitiator.Agent,
        };
        _agent.Events.Record(operation.Origin is { } origin ? entry.WithOrigin(origin) : entry);
    }

    [LoggerMessage(EventId = 7800, Message = "Operation: {Progress}")]
    private static partial void LogProgress(ILogger logger, LogLevel level, string progress);

    [LoggerMessage(EventId = 7801, Level = LogLevel.Error, Message = "The operation could not be advanced")]
    private static partial void LogInternalError(ILogger logger, Exception exception);
}
