using HaAgent.Model.Values;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Transport;

/// <summary>
/// Summarizes failed requests as one outage. Logs its start with the cause, a reminder every five minutes or for a new
/// cause, and its end. Not thread-safe.
/// </summary>
/// <param name="product">The name of the DCS, such as <c>Consul</c>.</param>
/// <param name="subject">What is unavailable, such as <c>Consul at 127.0.0.1:8500</c>.</param>
internal sealed partial class OutageReporter(string product, string subject, Func<Instant> getNow, ILogger log)
{
    /// <summary>How often a problem that persists is logged again.</summary>
    public static readonly TimeSpan ReminderInterval = TimeSpan.FromMinutes(5);

    /// <summary>How many different causes of one outage are logged as soon as they appear.</summary>
    private const int MaxCauses = 4;

    /// <summary>An outage shorter than this, such as one closed connection, is not reported.</summary>
    private static readonly TimeSpan MinDuration = TimeSpan.FromSeconds(1);

    /// <summary>After this time, an outage is reported even if some servers have not been tried.</summary>
    private static readonly TimeSpan MaxReportDelay = TimeSpan.FromSeconds(10);

    private readonly HashSet<string> _reportedCauses = [];
    private readonly RepeatFilter _repeats = new(ReminderInterval);
    private Instant? _failingSince;

    /// <summary>Records a failed request, and logs the outage if a message is due.</summary>
    /// <param name="details">Text to append to the cause. A change of it does not count as a new cause.</param>
    public void RecordFailure(Instant failedAt, string cause, string details = "", bool hasUntriedServers = false)
    {
        var now = getNow();
        var duration = now - (_failingSince ??= failedAt);
        if (duration < (hasUntriedServers ? MaxReportDelay : MinDuration))
        {
            return;
        }

        var isStart = _reportedCauses.Count == 0;
        if (_reportedCauses.Count < MaxCauses)
        {
            _reportedCauses.Add(cause);
        }

        var isDue = _repeats.IsNew(subject, string.Join('\n', _reportedCauses), now);
        if (isStart)
        {
            LogStart(log, subject, cause + details);
        }
        else if (isDue)
        {
            LogReminder(log, subject, duration.TotalSeconds, cause + details);
        }
    }

    /// <summary>Records the success of a request that needs a quorum, and logs the end of a reported outage.</summary>
    public void RecordSuccess()
    {
        if (_repeats.Forget(subject) && _failingSince is { } since)
        {
            LogEnd(log, product, (getNow() - since).TotalSeconds);
        }

        _failingSince = null;
        _reportedCauses.Clear();
    }

    [LoggerMessage(EventId = 3130, Level = LogLevel.Warning, Message = "{Dcs} is unavailable: {Cause}")]
    private static partial void LogStart(ILogger log, string dcs, string cause);

    [LoggerMessage(
        EventId = 3131,
        Level = LogLevel.Warning,
        Message = "{Dcs} is still unavailable after {Seconds:0} s: {Cause}"
    )]
    private static partial void LogReminder(ILogger log, string dcs, double seconds, string cause);

    [LoggerMessage(
        EventId = 3132,
        Level = LogLevel.Information,
        Message = "{Dcs} is available again after {Seconds:0.0} s"
    )]
    private static partial void LogEnd(ILogger log, string dcs, double seconds);
}
