using HaAgent.Model.Values;

namespace HaAgent.Dcs.Transport;

/// <summary>Records the round-trip times of DCS requests. Thread-safe.</summary>
internal sealed class RoundTripRecorder
{
    private readonly Lock _lock = new();
    private volatile DelayHistogram _histogram = DelayHistogram.Empty;

    public DelayHistogram Histogram => _histogram;

    public void Add(TimeSpan duration)
    {
        lock (_lock)
        {
            _histogram = _histogram.With(duration);
        }
    }
}
