using HaAgent.Hosting.Rest.AccessControl;
using HaAgent.Hosting.Rest.Http;

namespace HaAgent.Hosting.Rest;

/// <summary>The settings of the REST API that the process chooses, and not the operator.</summary>
internal sealed record RestHostOptions(TimeProvider Clock)
{
    /// <summary>
    /// How long a client may keep the HTTP server waiting. Must exceed one second, because Kestrel checks timeouts once
    /// per second.
    /// </summary>
    public TimeSpan ClientTimeout { get; init; } = HttpServerOptions.DefaultClientTimeout;

    /// <inheritdoc cref="HttpServerOptions.ReleaseMemory"/>
    public Action ReleaseMemory { get; init; } = static () => { };

    /// <inheritdoc cref="CallerFinder"/>
    public CallerFinder FindCaller { get; init; } = CallerLookup.Find;
}
