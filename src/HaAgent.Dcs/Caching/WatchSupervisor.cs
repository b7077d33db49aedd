using HaAgent.Dcs.Transport;
using HaAgent.Model.Values;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Caching;

/// <summary>Starts the watch of a backend again whenever it ends, even after an exception.</summary>
/// <remarks>
/// A watch starts by reading all keys, which repairs the cache. If that read keeps failing too, the cache becomes too
/// old to use, as in an outage of the DCS.
/// </remarks>
/// <param name="firstDelay">The delay before the first retry.</param>
internal sealed partial class WatchSupervisor(DcsConnection connection, TimeSpan firstDelay)
{
    public static readonly TimeSpan MinBackoff = TimeSpan.FromSeconds(0.1);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);

    private readonly RetryBackoff _backoff = new(MinBackoff, MaxBackoff) { Delay = MinBackoff };
    private readonly RepeatFilter _crashes = new(LogInterval, connection.Clock);

    /// <summary>Runs until it is canceled, and then throws <see cref="OperationCanceledException"/>.</summary>
    public async Task RunAsync(Func<CancellationToken, Task> watch, CancellationToken cancellationToken)
    {
        while (true)
        {
            var startedAt = connection.Now;
            try
            {
                await watch(cancellationToken);
            }
            catch (Exception e) when (!cancellationToken.IsCancellationRequested)
            {
                Report(e);
            }

            // Back off only between short watches, which could flood the DCS.
            if (connection.Now - startedAt > MaxBackoff)
            {
                _backoff.Delay = firstDelay;
            }

            await Task.Delay(_backoff.Take(), connection.Clock, cancellationToken);
        }
    }

    private void Report(Exception error)
    {
        if (_crashes.IsFirst("crash"))
        {
            LogCrash(connection.Log, error);
        }
    }

    [LoggerMessage(
        EventId = 3103,
        Level = LogLevel.Error,
        Message = "The watch on the keys in the DCS failed because of an internal error; restarting it"
    )]
    private static partial void LogCrash(ILogger log, Exception exception);
}
