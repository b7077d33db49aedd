using HaAgent.Dcs.Transport;
using HaAgent.Model.Values;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Caching;

/// <summary>The state that the connections of all backends have in common.</summary>
internal abstract class DcsConnection(CacheTiming timing, TimeProvider clock, ILogger log) : IDisposable
{
    public TimeProvider Clock { get; } = clock;

    public ILogger Log { get; } = log;

    public Instant Now => Instant.Now(Clock);

    public CacheFreshness Freshness { get; } = new(timing, clock);

    public CacheTiming Timing => Freshness.Timing;

    public DcsNotices Notices { get; } = new(log);

    public RoundTripRecorder RoundTrips { get; } = new();

    public abstract void Dispose();
}
