namespace HaAgent.Hosting.Logging;

/// <summary>
/// Log messages about the startup, the settings and the shutdown of the agent process. Event ids 6xxx.
/// </summary>
internal static partial class HostLog
{
    [LoggerMessage(
        EventId = 6001,
        Level = LogLevel.Information,
        Message = "haagent {Version} starts: member {Name} of {Scope}, run directory {RunDirectory}, seed {Seed}"
    )]
    public static partial void Starting(
        ILogger logger,
        string version,
        string name,
        string scope,
        string runDirectory,
        int seed
    );

    [LoggerMessage(EventId = 6002, Level = LogLevel.Information, Message = "waiting on {Dcs} ({Detail})")]
    public static partial void WaitingForDcs(ILogger logger, string dcs, string detail);

    [LoggerMessage(EventId = 6003, Level = LogLevel.Warning, Message = "{Notice}")]
    public static partial void Notice(ILogger logger, string notice);

    [LoggerMessage(EventId = 6004, Level = LogLevel.Information, Message = "No local configuration items changed.")]
    public static partial void NothingReloaded(ILogger logger);

    [LoggerMessage(EventId = 6014, Level = LogLevel.Information, Message = "The local configuration has been reloaded")]
    public static partial void Reloaded(ILogger logger);

    [LoggerMessage(
        EventId = 6015,
        Level = LogLevel.Warning,
        Message = "{Setting} has changed, but a reload cannot apply it; the previous value stays in effect until the agent is restarted"
    )]
    public static partial void ChangeNeedsRestart(ILogger logger, string setting);

    [LoggerMessage(EventId = 6016, Level = LogLevel.Error, Message = "{Mistake}")]
    public static partial void FileMistake(ILogger logger, string mistake);

    [LoggerMessage(EventId = 6017, Level = LogLevel.Warning, Message = "{Change}")]
    public static partial void BootstrapChangeIgnored(ILogger logger, string change);

    [LoggerMessage(
        EventId = 6005,
        Level = LogLevel.Error,
        Message = "The local configuration was not reloaded; the previous one stays in effect: {Problem}"
    )]
    public static partial void ReloadRejected(ILogger logger, string problem);

    [LoggerMessage(
        EventId = 6006,
        Level = LogLevel.Error,
        Message = "Exception when setting dynamic_configuration: {Problem}; the previous one stays in effect"
    )]
    public static partial void DynamicConfigurationRejected(ILogger logger, string problem);

    [LoggerMessage(
        EventId = 6300,
        Level = LogLevel.Error,
        Message = "Invalid setting in the dynamic configuration: {Problem} {Consequence}"
    )]
    public static partial void InvalidSetting(ILogger logger, string problem, string consequence);

    [LoggerMessage(
        EventId = 6090,
        Level = LogLevel.Information,
        Message = "This new cluster gets synchronous_mode: true, because bootstrap.dcs names no mode. For asynchronous replication, which can lose acknowledged commits, run: haagentctl edit-config -s synchronous_mode=false"
    )]
    public static partial void SynchronousModeStored(ILogger logger);

    [LoggerMessage(
        EventId = 6091,
        Level = LogLevel.Warning,
        Message = "synchronous_mode stays off in this new cluster, because {Cause}. A failover can promote a member that lacks acknowledged commits. To let the agent choose the standbys, remove that parameter and run: haagentctl edit-config -s synchronous_mode=true"
    )]
    public static partial void SynchronousModeNotStored(ILogger logger, string cause);

    [LoggerMessage(EventId = 6008, Level = LogLevel.Information, Message = "Received a stop request: shutting down")]
    public static partial void ShuttingDown(ILogger logger);

    [LoggerMessage(
        EventId = 6009,
        Level = LogLevel.Critical,
        Message = "Can't start; there is already a node named '{Name}' running at {Url}. Set a unique name in the configuration of this node"
    )]
    public static partial void NameTaken(ILogger logger, string name, string url);

    [LoggerMessage(
        EventId = 6910,
        Level = LogLevel.Warning,
        Message = "The DCS has keys of a member named '{Name}' at {Url}, and nothing shows that they are this node's. This agent joins if their lease expires, and exits if another agent renews that lease"
    )]
    public static partial void NameUndecided(ILogger logger, string name, string url);

    [LoggerMessage(
        EventId = 6220,
        Level = LogLevel.Error,
        Message = "The members '{Other}' and '{Name}' would use the same replication slot, {Slot}, so only one of them can stream. Rename one so that the names differ in more than case, dots and dashes"
    )]
    public static partial void SlotNameConflict(ILogger logger, string other, string name, string slot);

    [LoggerMessage(EventId = 6010, Level = LogLevel.Information, Message = "haagent exited with code {Code}")]
    public static partial void Exited(ILogger logger, int code);

    [LoggerMessage(
        EventId = 6011,
        Level = LogLevel.Error,
        Message = "{Problem}; managing PostgreSQL without the REST API until the API can listen"
    )]
    public static partial void RestNotStarted(ILogger logger, string problem);

    [LoggerMessage(EventId = 6210, Level = LogLevel.Critical, Message = "{Problem}")]
    public static partial void StartRefused(ILogger logger, string problem);

    [LoggerMessage(
        EventId = 6013,
        Level = LogLevel.Warning,
        Message = "systemd kills this agent if no HA cycle completes within {WatchdogSec} s, which can happen with loop_wait = {LoopWait} s. Set WatchdogSec= of the unit to {Needed} s or more"
    )]
    public static partial void WatchdogTooShort(ILogger logger, double watchdogSec, double loopWait, double needed);
}
