using HaAgent.Model.Values;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Sync;

/// <summary>Log messages about synchronous replication.</summary>
internal static partial class SyncLog
{
    [LoggerMessage(
        EventId = 2070,
        Level = LogLevel.Information,
        Message = "Setting leader to {Leader}, quorum to {Quorum} of ({Standbys})"
    )]
    public static partial void QuorumAssigned(ILogger logger, NodeName leader, int quorum, string standbys);

    [LoggerMessage(
        EventId = 2071,
        Level = LogLevel.Warning,
        Message = "Could not write /sync ({Outcome}); the choice of synchronous standbys will be retried"
    )]
    public static partial void SyncNotWritten(ILogger logger, string outcome);

    [LoggerMessage(
        EventId = 2072,
        Level = LogLevel.Warning,
        Message = "synchronous_standby_names could not be changed: {Detail}"
    )]
    public static partial void StandbyNamesNotSet(ILogger logger, string detail);

    /// <summary>
    /// Logged when synchronous standbys are assigned and <c>synchronous_mode</c> is <c>on</c>. In that mode, unlike
    /// <c>quorum</c>, a commit waits for every listed standby.
    /// </summary>
    [LoggerMessage(
        EventId = 2073,
        Level = LogLevel.Information,
        Message = "Synchronous standby status assigned to [{Standbys}]"
    )]
    public static partial void StatusAssigned(ILogger logger, string standbys);

    [LoggerMessage(EventId = 2074, Level = LogLevel.Information, Message = "Enabled synchronous replication")]
    public static partial void Enabled(ILogger logger);

    [LoggerMessage(EventId = 2075, Level = LogLevel.Information, Message = "Disabled synchronous replication")]
    public static partial void Disabled(ILogger logger);

    [LoggerMessage(
        EventId = 2076,
        Level = LogLevel.Warning,
        Message = "No active replication connections from Patroni members and synchronous_mode_strict is requested. Commits will be delayed."
    )]
    public static partial void CommitsDelayed(ILogger logger);

    [LoggerMessage(
        EventId = 2077,
        Level = LogLevel.Information,
        Message = "Synchronous replication key updated by someone else."
    )]
    public static partial void WrittenByAnother(ILogger logger);

    [LoggerMessage(
        EventId = 2078,
        Level = LogLevel.Warning,
        Message = "The synchronous standby {Standby} is connected but has stopped confirming WAL. "
            + "Commits are blocked until it responds or another standby replaces it"
    )]
    public static partial void StandbyStalled(ILogger logger, string standby);

    [LoggerMessage(
        EventId = 2079,
        Level = LogLevel.Warning,
        Message = "Fewer synchronous standbys are available than configured: {Shortfall}"
    )]
    public static partial void TooFewStandbys(ILogger logger, string shortfall);

    [LoggerMessage(
        EventId = 2080,
        Level = LogLevel.Warning,
        Message = "/sync lists the standby {Standby}, which is no longer a member of the cluster. "
            + "The leader will remove the standby from /sync when that is safe"
    )]
    public static partial void StandbyIsNotMember(ILogger logger, string standby);

    [LoggerMessage(
        EventId = 2082,
        Level = LogLevel.Warning,
        Message = "A name cannot be used as a synchronous standby: {Problem}. "
            + "Give every replication client a unique application_name"
    )]
    public static partial void StandbyNameAmbiguous(ILogger logger, string problem);

    [LoggerMessage(
        EventId = 2081,
        Level = LogLevel.Warning,
        Message = "/sync was changed by something other than the leader. The leader will correct any invalid content. "
            + "The key now contains: {Content}"
    )]
    public static partial void SyncEditedExternally(ILogger logger, string content);
}
