using HaAgent.Core.Reasons;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using Microsoft.Extensions.Logging;

namespace HaAgent.Runtime.Effects;

/// <summary>Log messages about the execution of decisions.</summary>
/// <remarks>
/// Parameters that a message does not mention, such as a reason ID, appear as fields in the JSON log.
/// </remarks>
internal static partial class EffectsLog
{
    [LoggerMessage(
        EventId = 2020,
        Level = LogLevel.Information,
        Message = "This node holds the leader lock, with a lease of {Length:0.#} s"
    )]
    public static partial void LeaseHeld(ILogger logger, double length, double ago);

    [LoggerMessage(EventId = 2021, Message = "Could not take out TTL lock: {Detail}")]
    public static partial void LeaseNotHeld(ILogger logger, LogLevel level, string detail);

    [LoggerMessage(EventId = 2022, Message = "The DCS did not confirm the leader lock: {Detail}")]
    public static partial void LeaseUnknown(ILogger logger, LogLevel level, string detail);

    [LoggerMessage(EventId = 2023, Level = LogLevel.Information, Message = "Leader key released")]
    public static partial void LeaseReleased(ILogger logger, Lsn finalPosition);

    [LoggerMessage(EventId = 2025, Message = "Could not release the leader key: {Outcome}")]
    public static partial void LeaseNotReleased(ILogger logger, LogLevel level, string outcome);

    [LoggerMessage(EventId = 2024, Message = "Could not write the {Record} key to the DCS: {Outcome}")]
    public static partial void RecordNotWritten(ILogger logger, LogLevel level, string record, string outcome);

    [LoggerMessage(EventId = 2030, Level = LogLevel.Information, Message = "Job started: {Label}")]
    public static partial void JobStarted(ILogger logger, string label);

    [LoggerMessage(
        EventId = 2031,
        Level = LogLevel.Information,
        Message = "Job ended: {Label} ({Took:0.00} s): {Result}"
    )]
    public static partial void JobEnded(ILogger logger, string label, double took, string result);

    [LoggerMessage(EventId = 2032, Level = LogLevel.Warning, Message = "Job failed: {Label} ({Took:0.00} s): {Result}")]
    public static partial void JobFailed(ILogger logger, string label, double took, string result);

    [LoggerMessage(EventId = 2033, Level = LogLevel.Information, Message = "{Label}: {Phase}")]
    public static partial void JobPhase(ILogger logger, string label, string phase);

    [LoggerMessage(
        EventId = 2034,
        Level = LogLevel.Warning,
        Message = "PostgreSQL has been stopping for {Seconds} s; the shutdown is waiting for {WaitsFor}"
    )]
    public static partial void StopIsSlow(ILogger logger, int seconds, ShutdownWait waitsFor);

    [LoggerMessage(EventId = 2050, Message = "Status of member {Peer}: {Answer}")]
    public static partial void PeerStatus(ILogger logger, LogLevel level, NodeName peer, string answer);

    [LoggerMessage(EventId = 2051, Message = "Member {Peer} did not acknowledge the failsafe request: {Detail}")]
    public static partial void FailsafeRefused(ILogger logger, LogLevel level, NodeName peer, string detail);

    [LoggerMessage(
        EventId = 2052,
        Level = LogLevel.Information,
        Message = "The leader {Leader} cannot reach the DCS and stays primary in failsafe mode. "
            + "This node will not become leader for {Length:0.#} s after each failsafe request"
    )]
    public static partial void PromiseGiven(ILogger logger, NodeName leader, double length);

    [LoggerMessage(
        EventId = 2060,
        Level = LogLevel.Information,
        Message = "The agent exits with code {Code}: {Reason}"
    )]
    public static partial void Exiting(ILogger logger, int code, string reason, ReasonId reasonId);

    [LoggerMessage(EventId = 1100, Level = LogLevel.Critical, Message = "The agent exits with code {Code}: {Reason}")]
    public static partial void ExitingWithError(ILogger logger, int code, string reason, ReasonId reasonId);
}
