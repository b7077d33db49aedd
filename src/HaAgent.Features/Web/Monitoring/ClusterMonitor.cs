using System.Threading.Channels;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Platform.Http;

namespace HaAgent.Features.Web.Monitoring;

/// <summary>
/// Observes the cluster on behalf of all browsers, so that the load on the members does not depend on their number.
/// </summary>
internal sealed class ClusterMonitor(MonitorSources sources, MemberClient client)
{
    /// <summary>The time between observations while a browser shows the page.</summary>
    private static readonly TimeSpan WatchedInterval = TimeSpan.FromSeconds(1);

    /// <summary>The time between the samples of the lag history otherwise. They need no request.</summary>
    private static readonly TimeSpan IdleInterval = TimeSpan.FromSeconds(10);

    /// <summary>The shortest time between observations, however many changes or requests there are.</summary>
    private static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>How long the page counts as watched after a request, and how long a request waits.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    private readonly Channel<bool> _wakeUps = Channel.CreateBounded<bool>(1);
    private volatile ClusterObservation? _latest;
    private TaskCompletionSource<ClusterObservation> _next = CreateSource();
    private long _watchedUntilTicks;

    private bool IsWatched => Instant.Now(sources.Clock).Ticks < Volatile.Read(ref _watchedUntilTicks);

    /// <summary>Returns a current observation, and waits for the next one if the caller already has it.</summary>
    /// <param name="knownVersion">The <see cref="ClusterSnapshot.Version"/> that the caller has; null for none.</param>
    /// <returns>Null if no observation was completed in time.</returns>
    public async Task<ClusterObservation?> GetAsync(long? knownVersion, CancellationToken cancellationToken)
    {
        var wasWatched = IsWatched;
        var next = Watch();
        if (!wasWatched)
        {
            Wake();
        }
        else if (_latest is { } latest && latest.Snapshot.Version != knownVersion)
        {
            return latest;
        }

        return await WaitAsync(next, cancellationToken);
    }

    /// <summary>Returns an observation that is completed after this call; null if none is completed in time.</summary>
    public Task<ClusterObservation?> GetFreshAsync(CancellationToken cancellationToken)
    {
        var next = Watch();
        Wake();
        return WaitAsync(next, cancellationToken);
    }

    /// <summary>Observes the cluster until the token is canceled.</summary>
    public async Task RunAsync(CancellationToken stoppingToken)
    {
        var observer = new ClusterObserver(sources, client);
        sources.Dcs.Changed += OnDcsChanged;
        try
        {
            while (true)
            {
                _wakeUps.Reader.TryRead(out _);
                if (!IsWatched)
                {
                    _latest = null;
                    observer.ObserveKeys();
                    await WaitForWakeUpAsync(IdleInterval, stoppingToken);
                    continue;
                }

                var observation = await observer.ObserveAsync(stoppingToken);
                _latest = observation;
                Interlocked.Exchange(ref _next, CreateSource()).SetResult(observation);
                await Task.Delay(MinInterval, sources.Clock, stoppingToken);
                await WaitForWakeUpAsync(WatchedInterval - MinInterval, stoppingToken);
            }
        }
        finally
        {
            sources.Dcs.Changed -= OnDcsChanged;
        }
    }

    /// <summary>Marks the page as watched, and returns the next observation.</summary>
    private Task<ClusterObservation> Watch()
    {
        Volatile.Write(ref _watchedUntilTicks, (Instant.Now(sources.Clock) + RequestTimeout).Ticks);
        return Volatile.Read(ref _next).Task;
    }

    private void OnDcsChanged(DcsChange change)
    {
        if (IsWatched)
        {
            Wake();
        }
    }

    private void Wake() => _wakeUps.Writer.TryWrite(true);

    private async Task WaitForWakeUpAsync(TimeSpan timeout, CancellationToken stoppingToken)
    {
        await using var timer = sources.Clock.CreateTimer(_ => Wake(), state: null, timeout, Timeout.InfiniteTimeSpan);
        await _wakeUps.Reader.WaitToReadAsync(stoppingToken);
    }

    private async Task<ClusterObservation?> WaitAsync(
        Task<ClusterObservation> next,
        CancellationToken cancellationToken
    )
    {
        Task waiting = next.WaitAsync(RequestTimeout, sources.Clock, cancellationToken);
        await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return next.IsCompleted ? await next : null;
    }

    private static TaskCompletionSource<ClusterObservation> CreateSource() =>
        new(TaskCreationOptions.RunContinuationsAsynchronously);
}
