using System.Diagnostics.CodeAnalysis;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Consul.Client;
using HaAgent.Dcs.Transport;
using HaAgent.Platform.Threading;

namespace HaAgent.Dcs.Consul.Keys;

/// <summary>
/// Keeps the cache current with blocking queries, and confirms it with a consistent read whenever no other request has
/// done so for <see cref="CacheTiming.RefreshInterval"/>.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer and no wait handle.")]
internal sealed class ConsulWatch(ConsulConnection connection, ConsulKeyStore keys)
{
    private readonly ConsulOutageDiagnosis _outages = new(connection);
    private CancellationTokenSource _interruptSource = new();

    /// <summary>Reads the keys, and follows them until the next read is due or a request fails.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var aclToken = connection.Token;
        if (await FollowAsync(cancellationToken) is { } error)
        {
            await _outages.RecordFailureAsync(error, aclToken, cancellationToken);
            connection.Freshness.RaiseIfChanged();
        }
    }

    /// <summary>Ends the current blocking query, so that the keys are read again.</summary>
    public void Interrupt() =>
        _ = Interlocked
            .Exchange(ref _interruptSource, new())
            .CancelOnCurrentContextAsync()
            .Observe("interrupting a blocking query", connection.Log);

    /// <summary>Reads the keys, and follows their changes until the next consistent read is due.</summary>
    /// <returns>The error if a request has failed; otherwise null.</returns>
    private async Task<ConsulError?> FollowAsync(CancellationToken cancellationToken)
    {
        var interrupted = Volatile.Read(ref _interruptSource).Token;
        var call = new DcsCall(connection.Now + connection.RequestTimeout * 2, cancellationToken);
        if ((await keys.RefreshAsync(call)).Error is { } error)
        {
            return error;
        }

        _outages.RecordSuccess();
        using var source = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, interrupted);
        try
        {
            while (GetTimeUntilRead() is { } left)
            {
                var hasChanged = await keys.WaitForChangeAsync(left, source.Token);
                if (hasChanged.HasFailed || !hasChanged.Value)
                {
                    return hasChanged.Error;
                }
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            // The wait was interrupted, and the caller reads the keys next.
        }

        return null;
    }

    /// <summary>Returns null if a consistent read is due, as it is before the first one.</summary>
    private TimeSpan? GetTimeUntilRead()
    {
        if (keys.Cache.ConfirmedAt is not { } confirmedAt)
        {
            return null;
        }

        var left = confirmedAt + connection.Timing.RefreshInterval - connection.Now;
        return left > TimeSpan.Zero ? left : null;
    }
}
