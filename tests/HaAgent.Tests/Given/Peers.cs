using HaAgent.Configuration.Options;
using HaAgent.Rest;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Tests.Given;

/// <summary>Creates the agent's client for requests to other members.</summary>
internal static class Peers
{
    /// <summary>Creates a client with timeouts that are long enough for a busy machine.</summary>
    /// <param name="clock">The clock for request timeouts; null uses a <see cref="PatientClock"/>.</param>
    public static PeersOverHttp Patient(
        CtlOptions? settings = null,
        ILoggerFactory? logs = null,
        TimeProvider? clock = null
    ) =>
        new(
            clock ?? new PatientClock(),
            logs ?? NullLoggerFactory.Instance,
            settings ?? new(),
            connectTimeout: PatientClock.Patience
        );
}
