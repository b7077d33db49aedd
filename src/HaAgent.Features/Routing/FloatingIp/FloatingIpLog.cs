using System.Net;

namespace HaAgent.Features.Routing.FloatingIp;

internal static partial class FloatingIpLog
{
    [LoggerMessage(
        EventId = 7200,
        Level = LogLevel.Information,
        Message = "Added the floating IP address {Address} to {InterfaceName}"
    )]
    public static partial void Added(ILogger logger, IPAddress address, string interfaceName);

    [LoggerMessage(
        EventId = 7201,
        Level = LogLevel.Information,
        Message = "Removed the floating IP address {Address}; connections reset: {Count}"
    )]
    public static partial void Removed(ILogger logger, IPAddress address, int count);

    [LoggerMessage(
        EventId = 7202,
        Level = LogLevel.Error,
        Message = "The floating IP address {Address} has a problem, which does not affect PostgreSQL: {Problem}"
    )]
    public static partial void Problem(ILogger logger, IPAddress address, string problem);

    [LoggerMessage(
        EventId = 7203,
        Level = LogLevel.Information,
        Message = "The problem with the floating IP address {Address} has ended"
    )]
    public static partial void ProblemEnded(ILogger logger, IPAddress address);

    [LoggerMessage(
        EventId = 7204,
        Level = LogLevel.Warning,
        Message = "Connections to the floating IP address {Address} cannot be reset, so clients may wait for a timeout: {Error}"
    )]
    public static partial void ResetFailed(ILogger logger, IPAddress address, string error);

    [LoggerMessage(
        EventId = 7205,
        Level = LogLevel.Warning,
        Message = "The floating IP address was not removed within {Seconds} s; the leader lock is released anyway"
    )]
    public static partial void RemovalTimedOut(ILogger logger, double seconds);
}
