using System.Data.Common;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using HaAgent.Model.Values;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Platform.Threading;

/// <summary>Logs the failures of work that nothing awaits. The HA loop has its own fault barrier instead.</summary>
public static partial class BackgroundTask
{
    private static readonly TimeSpan ReminderInterval = TimeSpan.FromMinutes(5);
    private static readonly ConditionalWeakTable<ILogger, RepeatFilter> Filters = [];

    /// <summary>Receives the failures of the classes that have no logger. The program sets it when it starts.</summary>
    public static ILogger ProcessLogger { get; set; } = NullLogger.Instance;

    /// <summary>Logs the exception of a task when it fails.</summary>
    /// <param name="activity">What the task does, such as "archiving the kept WAL".</param>
    /// <returns>A task that completes after <paramref name="task"/>, and never fails.</returns>
    public static Task Observe(this Task task, string activity, ILogger? logger = null) =>
        task.ContinueWith(
            ended =>
            {
                foreach (var error in ended.Exception?.InnerExceptions ?? [])
                {
                    Report(error, activity, logger);
                }
            },
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default
        );

    /// <summary>
    /// Logs an exception that a background loop has caught. The same failure is logged again after five minutes.
    /// </summary>
    public static void Report(Exception error, string activity, ILogger? logger = null)
    {
        logger ??= ProcessLogger;
        var detail = $"{error.GetType().Name}: {error.Message}";
        var filter = Filters.GetValue(logger, _ => new(ReminderInterval, TimeProvider.System));

        // The agent does not wait for all tasks when it exits, so they can find their dependencies disposed.
        var isCanceled = error is OperationCanceledException or ObjectDisposedException;
        if (isCanceled || !filter.IsNew($"{activity} {error.GetType().Name}", detail))
        {
            LogFailure(logger, LogLevel.Debug, activity, detail, exception: null);
        }
        else if (error is IOException or UnauthorizedAccessException or SocketException or DbException)
        {
            LogFailure(logger, LogLevel.Warning, activity, detail, exception: null);
        }
        else
        {
            LogFailure(logger, LogLevel.Error, activity, detail, error);
        }
    }

    [LoggerMessage(EventId = 6950, Message = "A background task failed while {Activity}: {Detail}")]
    private static partial void LogFailure(
        ILogger logger,
        LogLevel level,
        string activity,
        string detail,
        Exception? exception
    );
}
