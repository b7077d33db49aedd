using HaAgent.Core.Node;
using HaAgent.Runtime.Housekeeping;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Loop;

/// <summary>Logs one warning for each reload that must wait for the DCS before it reaches PostgreSQL.</summary>
internal sealed partial class PostponedReloadReporter(ILogger logger)
{
    private long _reportedCount;

    public void Report(NodeView view)
    {
        var count = view.Settings.ReloadCount;
        var isNew = count != _reportedCount && count != view.State.Server.AppliedReloadCount;
        if (isNew && view.IsRunning() && ConfigurationTask.FindDcsObstacle(view) is { } obstacle)
        {
            _reportedCount = count;
            LogPostponed(logger, obstacle);
        }
    }

    [LoggerMessage(
        EventId = 2761,
        Level = LogLevel.Warning,
        Message = "The reload of PostgreSQL is postponed, and will follow automatically: {Obstacle}"
    )]
    private static partial void LogPostponed(ILogger logger, string obstacle);
}
