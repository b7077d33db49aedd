using HaAgent.Configuration.Options;
using HaAgent.Rest;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Tests.Given;

/// <summary>The product's client for other members.</summary>
internal static class Peers
{
    /// <summary>One that does not give up when the machine is busy.</summary>
    /// <param name="clock">What it waits for an answer by; null: a <see cref="PatientClock"/>.</param>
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
