using HaAgent.Core.Reasons;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Loop;

/// <summary>Log messages about the HA loop: its cycles, decisions and timing settings.</summary>
/// <remarks>
/// Parameters that a message does not mention, such as a reason ID, appear as fields in the JSON log.
/// </remarks>
internal static partial class LoopLog
{
    /// <summary>The log category of the status lines that are written once per <c>loop_wait</c>.</summary>
    public const string HeartbeatCategory = "HaAgent.Heartbeat";

    [LoggerMessage(EventId = 1001, Level = LogLevel.Information, Message = "{CycleText}")]
    public static partial void Heartbeat(ILogger logger, string cycleText, string ruleId, ReasonId reasonId);

    [LoggerMessage(EventId = 1002, Level = LogLevel.Information, Message = "Lock owner: {Leader}; I am {Node}")]
    public static partial void LockOwner(ILogger logger, string leader, NodeName node);

    [LoggerMessage(EventId = 1003, Level = LogLevel.Warning, Message = "Loop time exceeded, rescheduling immediately.")]
    public static partial void LoopTimeExceeded(ILogger logger);

    [LoggerMessage(
        EventId = 1004,
        Level = LogLevel.Critical,
        Message = "Internal error in the lease or fencing code; fencing the local PostgreSQL and exiting"
    )]
    public static partial void FatalError(ILogger logger, Exception exception);

    [LoggerMessage(
        EventId = 1006,
        Level = LogLevel.Error,
        Message = "The HA loop did not settle after {Iterations} iterations; the rules were {Rules}"
    )]
    public static partial void DidNotSettle(ILogger logger, int iterations, string rules);

    [LoggerMessage(
        EventId = 1008,
        Level = LogLevel.Information,
        Message = "Found PostgreSQL running as {Role}. Unless the cluster is paused, it will be fenced if its "
            + "leader lock is not confirmed within {Within:0.0} s "
            + "(deadline inherited from the previous agent: {HasPredecessor})"
    )]
    public static partial void Adopted(ILogger logger, string role, double within, bool hasPredecessor);

    [LoggerMessage(
        EventId = 1020,
        Level = LogLevel.Warning,
        Message = "Cannot use {Configured}, because {Obstacle}. Using {Current}"
    )]
    public static partial void ShortTimingBlocked(ILogger logger, string configured, string obstacle, string current);

    [LoggerMessage(
        EventId = 1022,
        Level = LogLevel.Information,
        Message = "Not using {Configured} yet, because {Obstacle}. Using {Current}"
    )]
    public static partial void ShortTimingPending(ILogger logger, string configured, string obstacle, string current);

    [LoggerMessage(
        EventId = 1023,
        Level = LogLevel.Information,
        Message = "Using {Configured}, which every member supports. In force: {Current}"
    )]
    public static partial void ShortTimingActive(ILogger logger, string configured, string current);

    [LoggerMessage(
        EventId = 1830,
        Level = LogLevel.Information,
        Message = "Timing below Patroni's minimums is no longer configured. Using {Current}"
    )]
    public static partial void ShortTimingEnded(ILogger logger, string current);

    [LoggerMessage(
        EventId = 1700,
        Level = LogLevel.Information,
        Message = "With {Current}, the DCS guarantees a lease for {Guarantee:0.#} s. A leader renews it every {Interval:0.0} s, and fences its primary if a renewal is delayed by {Margin:0.0} s"
    )]
    public static partial void LeaseIsShorterThanTtl(
        ILogger logger,
        Timing current,
        double guarantee,
        double interval,
        double margin
    );

    [LoggerMessage(
        EventId = 1701,
        Level = LogLevel.Warning,
        Message = "The shortest lease of the DCS expires after {Expiry:0.#} s, so the failover after a lost host takes that long, although ttl is {Ttl:0} s"
    )]
    public static partial void LeaseOutlastsTtl(ILogger logger, double expiry, double ttl);

    [LoggerMessage(EventId = 1831, Message = "A delay came close to or exceeded the margin of {Current}: {Problem}")]
    public static partial void TimingMarginIsSmall(ILogger logger, LogLevel level, Timing current, string problem);

    [LoggerMessage(EventId = 2001, Message = "{Reason} (rule {RuleId})")]
    public static partial void Decided(ILogger logger, LogLevel level, string reason, string ruleId, ReasonId reasonId);

    [LoggerMessage(
        EventId = 2010,
        Level = LogLevel.Warning,
        Message = "{Reason} (rule {RuleId}); PostgreSQL must stop accepting writes {TimeLimit}"
    )]
    public static partial void Fencing(
        ILogger logger,
        NodeName node,
        double within,
        string timeLimit,
        string reason,
        string ruleId,
        double authorityLeft,
        ReasonId reasonId
    );

    [LoggerMessage(
        EventId = 2013,
        Level = LogLevel.Error,
        Message = "The lease guard has stopped PostgreSQL, because the agent did not extend its deadline in time"
    )]
    public static partial void GuardFired(ILogger logger);

    [LoggerMessage(EventId = 1101, Level = LogLevel.Error, Message = "Error communicating with DCS")]
    public static partial void DcsUnavailable(ILogger logger);

    [LoggerMessage(EventId = 1102, Level = LogLevel.Information, Message = "Demoting self ({Kind})")]
    public static partial void Demoting(ILogger logger, string kind);

    [LoggerMessage(EventId = 1103, Level = LogLevel.Information, Message = "Cleaning up failover key")]
    public static partial void ClearingRequest(ILogger logger);

    [LoggerMessage(
        EventId = 1104,
        Level = LogLevel.Information,
        Message = "Awaiting switchover at {At} (in {Seconds} seconds)"
    )]
    public static partial void AwaitingSwitchover(ILogger logger, string at, int seconds);

    [LoggerMessage(
        EventId = 1105,
        Level = LogLevel.Information,
        Message = "Wal position of {Peer} is ahead of my wal position"
    )]
    public static partial void PeerIsAhead(ILogger logger, NodeName peer);

    [LoggerMessage(
        EventId = 1106,
        Level = LogLevel.Information,
        Message = "{Peer} has equally tolerable WAL position and priority {Theirs}, while this node has priority {Mine}"
    )]
    public static partial void PeerHasPriority(ILogger logger, NodeName peer, int theirs, int mine);
}
