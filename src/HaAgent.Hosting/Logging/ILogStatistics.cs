namespace HaAgent.Hosting.Logging;

/// <summary>Shows whether the log keeps up with its records.</summary>
internal interface ILogStatistics
{
    /// <summary>The number of log records waiting to be written.</summary>
    int QueueLength { get; }

    /// <summary>The number of log records lost since the agent started.</summary>
    long RecordsLost { get; }
}
