using HaAgent.Core.Node;
using HaAgent.Model.Values;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Loop;

/// <summary>Logs a warning when the server's startup stalls, and repeats it for as long as the stall lasts.</summary>
internal sealed partial class StalledStartupReporter(ILogger logger)
{
    private static readonly TimeSpan RepeatInterval = TimeSpan.FromMinutes(5);

    private Instant? _reportedAt;

    public void Report(NodeView view)
    {
        if (StalledStartup.Describe(view) is not { } problem)
        {
            _reportedAt = null;
        }
        else if (_reportedAt is not { } reportedAt || view.At >= reportedAt + RepeatInterval)
        {
            _reportedAt = view.At;
            LogStalled(logger, problem);
        }
    }

    [LoggerMessage(EventId = 2760, Level = LogLevel.Warning, Message = "{Problem}")]
    private static partial void LogStalled(ILogger logger, string problem);
}
