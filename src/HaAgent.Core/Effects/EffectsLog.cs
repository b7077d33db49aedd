using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Effects;

/// <summary>Log lines about what was done for a decision, and what came of it.</summary>
/// <remarks>Values that the sentence does not name, such as a reason's id, are fields of the JSON log.</remarks>
internal static partial class EffectsLog
{
    [LoggerMessage(
        EventId = 2020,
        Level = LogLevel.Information,
        Message = "The leader lock is held, confirmed for {Length} from {Ago} ago"
    )]
    public static partial void LeaseHeld(ILogger logger, TimeSpan length, TimeSpan ago);

    [LoggerMessage(EventId = 2021, Level = LogLevel.Warning, Message = "Could not take out TTL lock: {Detail}")]
    public static partial void LeaseNotHeld(ILogger logger, string detail);

    [LoggerMessage(
        EventId = 2022,
        Level = LogLevel.Warning,
        Message = "The store did not confirm the leader lock: {Detail}"
    )]
    public static partial void LeaseUnknown(ILogger logger, string detail);

    [LoggerMessage(
        EventId = 2023,
        Level = LogLevel.Information,
        Message = "Leader key released, final position {FinalPosition}: {Outcome}"
    )]
    public static partial void LeaseReleased(ILogger logger, Lsn finalPosition, WriteOutcome outcome);

    [LoggerMessage(EventId = 2024, Level = LogLevel.Warning, Message = "Writing {Record} to the store: {Outcome}")]
    public static partial void RecordNotWritten(ILogger logger, string record, WriteOutcome outcome);

    [LoggerMessage(EventId = 2030, Level = LogLevel.Information, Message = "Job started: {Label}")]
    public static partial void JobStarted(ILogger logger, string label);

    [LoggerMessage(EventId = 2031, Level = LogLevel.Information, Message = "Job ended: {Label} after {Took}: {Result}")]
    public static partial void JobEnded(ILogger logger, string label, TimeSpan took, string result);

    [LoggerMessage(EventId = 2032, Level = LogLevel.Warning, Message = "Job failed: {Label} after {Took}: {Result}")]
    public static partial void JobFailed(ILogger logger, string label, TimeSpan took, string result);

    [LoggerMessage(EventId = 2033, Level = LogLevel.Information, Message = "{Label}: {Phase}")]
    public static partial void JobPhase(ILogger logger, string label, string phase);

    [LoggerMessage(
        EventId = 2034,
        Level = LogLevel.Warning,
        Message = "PostgreSQL has been stopping for {Seconds} s; it waits for {WaitsFor}"
    )]
    public static partial void StopLingers(ILogger logger, int seconds, string waitsFor);

    [LoggerMessage(EventId = 2050, Level = LogLevel.Information, Message = "Answer of {Peer}: {Answer}")]
    public static partial void Answer(ILogger logger, NodeName peer, string answer);

    [LoggerMessage(
        EventId = 2051,
        Level = LogLevel.Warning,
        Message = "Member {Peer} has not agreed that this primary goes on without the store: {Detail}"
    )]
    public static partial void ConsentRefused(ILogger logger, NodeName peer, string detail);

    [LoggerMessage(
        EventId = 2052,
        Level = LogLevel.Information,
        Message = "{Leader} cannot reach the store and goes on as primary: this node has agreed to lead nowhere for {Length}, and will each time it is asked again"
    )]
    public static partial void PromiseGiven(ILogger logger, NodeName leader, TimeSpan length);

    [LoggerMessage(
        EventId = 2060,
        Level = LogLevel.Information,
        Message = "The agent ends with exit code {Code}: {Reason}"
    )]
    public static partial void Ending(ILogger logger, int code, string reason, ReasonId reasonId);

    [LoggerMessage(
        EventId = 1100,
        Level = LogLevel.Critical,
        Message = "The agent ends with exit code {Code}: {Reason}"
    )]
    public static partial void GivingUp(ILogger logger, int code, string reason, ReasonId reasonId);
}
