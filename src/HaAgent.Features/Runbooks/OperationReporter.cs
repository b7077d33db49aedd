using HaAgent.Hosting.Events;
using HaAgent.Model.Cluster;
using HaAgent.Model.Events;
using HaAgent.Model.Operations;
using HaAgent.Platform.Threading;

namespace HaAgent.Features.Runbooks;

/// <summary>Writes the progress and the errors of operations to the log and the event journal.</summary>
internal sealed partial class OperationReporter(NodeIdentity identity, EventRecorder events, ILoggerFactory logs)
{
    private readonly ILogger _logger = logs.CreateLogger("HaAgent.Operations");

    public void Report(ClusterOperation operation)
    {
        // Between two steps, there is nothing to report.
        if (operation is { IsRunning: true, Current: null })
        {
            return;
        }

        var message = operation.Describe();
        var hasFailed = operation is { Failure: not null, IsAborted: false };
        LogProgress(hasFailed ? LogLevel.Error : LogLevel.Information, message);
        var entry = events.Create(EventKinds.Operation, message) with
        {
            Member = operation.Current?.Member ?? identity.Name.Value,
            Warning = hasFailed,
        };
        events.Record(operation.Origin is { } origin ? entry.WithOrigin(origin) : entry);
    }

    public void LogInternalError(Exception error) => BackgroundTask.Report(error, "advancing an operation", _logger);

    [LoggerMessage(EventId = 7800, Message = "Operation: {Progress}")]
    private partial void LogProgress(LogLevel level, string progress);

    [LoggerMessage(
        EventId = 7802,
        Level = LogLevel.Warning,
        Message = "The files of an ended operation cannot be cleaned up: {Error}"
    )]
    public partial void LogCleanUpFailure(string error);
}
