using HaAgent.Core.Model;

namespace HaAgent.Dcs.Etcd;

/// <summary>Records the round-trip times of etcd requests. Thread-safe.</summary>
internal sealed class RoundTrips
{
    private readonly Lock _gate = new();
    private volatile DelayHistogram _all = DelayHistogram.Empty;

    public DelayHistogram All => _all;

    public void Add(TimeSpan took)
    {
        lock (_gate)
        {
            _all = _all.With(took);
        }
    }
}
