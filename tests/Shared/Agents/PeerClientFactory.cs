using HaAgent.Configuration.Options;
using HaAgent.Hosting.Rest.PeerClient;
using HaAgent.Testing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Shared.Agents;

/// <summary>Creates the agent's client for requests to other members.</summary>
internal static class PeerClientFactory
{
    /// <summary>Creates a client with timeouts that are long enough for a busy machine.</summary>
    /// <param name="clock">The clock for request timeouts; null uses a <see cref="LongTimeoutClock"/>.</param>
    /// <param name="pinnedKey">The TLS key that every member has published.</param>
    public static HttpPeerClient Create(
        CtlOptions? settings = null,
        ILoggerFactory? logs = null,
        TimeProvider? clock = null,
        string? pinnedKey = null
    ) =>
        new(
            clock ?? new LongTimeoutClock(),
            logs ?? NullLoggerFactory.Instance,
            settings ?? new(),
            connectTimeout: LongTimeoutClock.MinTimeout
        )
        {
            FindTlsKey = _ => pinnedKey,
        };
}
