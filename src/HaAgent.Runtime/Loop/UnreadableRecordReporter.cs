using System.Collections.Immutable;
using HaAgent.Model.Cluster;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Loop;

/// <summary>
/// Logs a warning for each new unreadable value in the DCS, and logs a notice when the key is repaired or deleted.
/// </summary>
internal sealed partial class UnreadableRecordReporter(ILogger logger)
{
    private ImmutableArray<UnreadableRecord> _reported = [];

    /// <summary>Logs the changes since the last call.</summary>
    /// <param name="cluster">The DCS snapshot; null while the DCS is unavailable.</param>
    public void Report(ClusterState? cluster)
    {
        if (cluster is null || cluster.Unreadable == _reported)
        {
            return;
        }

        foreach (var record in cluster.Unreadable.Except(_reported))
        {
            LogUnreadable(logger, record.Key, record.Problem);
        }

        foreach (var record in _reported.ExceptBy(cluster.Unreadable.Select(now => now.Key), before => before.Key))
        {
            LogRepaired(logger, record.Key);
        }

        _reported = cluster.Unreadable;
    }

    [LoggerMessage(
        EventId = 3300,
        Level = LogLevel.Warning,
        Message = "DCS record {Key} is unreadable: {Problem}. If no member rewrites the record, fix or delete it"
    )]
    private static partial void LogUnreadable(ILogger logger, string key, string problem);

    [LoggerMessage(EventId = 3301, Level = LogLevel.Information, Message = "DCS record {Key} is no longer unreadable")]
    private static partial void LogRepaired(ILogger logger, string key);
}
