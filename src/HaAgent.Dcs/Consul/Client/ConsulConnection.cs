using System.Collections.Concurrent;
using HaAgent.Core.Model;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Consul.Options;
using HaAgent.Dcs.Transport;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Consul.Client;

/// <summary>
/// Adds timeouts, retries and the reporting of failures to a <see cref="ConsulClient"/>. Thread-safe.
/// </summary>
internal sealed class ConsulConnection(ConsulOptions options, CacheTiming timing, TimeProvider clock, ILogger log)
    : IDisposable
{
    /// <summary>How often a problem that persists is logged again.</summary>
    public static readonly TimeSpan ReminderInterval = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan MinRequestTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan InitialBackoff = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<ConsulError, Instant> _rejectionsLoggedAt = new();
    private readonly Lock _tokenLock = new();
    private volatile CacheTiming _timing = timing;
    private volatile ConsulError? _lastError;
    private ConsulOptions? _unverifiedOptions;

    /// <summary>Raised on an arbitrary thread after an attempt has failed because Consul is unavailable.</summary>
    public event Action? Failed;

    public ConsulClient Client { get; } = new(options, clock);

    public RoundTripRecorder RoundTrips { get; } = new();

    public DcsNotices Notices { get; } = new(log);

    public TimeProvider Clock => clock;

    public ILogger Log => log;

    public Instant Now => Instant.Now(clock);

    /// <summary>The host and the port of the Consul agent, for messages.</summary>
    public string Address => Client.Options.Address.Authority;

    /// <summary>The ACL token of the next request. It can change while other requests are in flight.</summary>
    public ConsulToken? Token => Client.Options.Token;

    public CacheTiming Timing
    {
        get => _timing;
        set => _timing = value;
    }

    /// <summary>The error of the last failed attempt; null if none has failed.</summary>
    public ConsulError? LastError => _lastError;

    /// <summary>
    /// The timeout of one request: half of <c>retry_timeout</c>. A shorter timeout would not help, because there is no
    /// other endpoint to try, and the Consul agent itself retries a request while the servers elect a leader.
    /// </summary>
    public TimeSpan RequestTimeout =>
        TimeSpan.FromTicks(Math.Max(MinRequestTimeout.Ticks, _timing.RetryTimeout.Ticks / 2));

    /// <summary>Sends a request once, and records its round-trip time.</summary>
    public async Task<ConsulReply> SendAsync(ConsulRequest request, ConsulCall call)
    {
        var sentAt = Now;
        var timeout = Instant.Min(call.Deadline, sentAt + RequestTimeout) - sentAt;
        var reply = await Client.SendAsync(request, timeout, call.Cancellation);
        if (reply.Status is not null)
        {
            RoundTrips.Add(Now - sentAt);
        }

        return reply;
    }

    /// <summary>Repeats an attempt until it succeeds, its error is permanent, or the deadline has passed.</summary>
    /// <returns>The first successful result, or else the most informative error.</returns>
    public async Task<ConsulResult<T>> RetryAsync<T>(Func<Task<ConsulResult<T>>> attempt, ConsulCall call)
    {
        // The first retry is immediate, because its usual cause is a changed key or a closed idle connection.
        var backoff = TimeSpan.Zero;
        ConsulError? previous = null;
        while (true)
        {
            var token = Token;
            var result = await attempt();
            if (!result.HasFailed)
            {
                return result;
            }

            // The last attempt often has only a fraction of the usual timeout, so its failure says little.
            var isCutShort = result.Error.Kind == ConsulErrorKind.TimedOut && Now + InitialBackoff >= call.Deadline;
            var error = isCutShort ? previous ?? result.Error : result.Error;
            var hasNewToken = RecordFailure(error, token);
            if (error.Kind != ConsulErrorKind.Outdated && !error.IsPermanent)
            {
                Failed?.Invoke();
            }

            if ((error.IsPermanent && !hasNewToken) || Now + backoff >= call.Deadline)
            {
                return error;
            }

            await Task.Delay(backoff, clock, call.Cancellation);
            backoff = TimeSpan.FromTicks(Math.Clamp(backoff.Ticks * 2, InitialBackoff.Ticks, MaxBackoff.Ticks));
            previous = error;
        }
    }

    /// <summary>Records a failed attempt, and logs a permanent error unless it was logged recently.</summary>
    /// <param name="token">The <see cref="Token"/> at the start of the attempt.</param>
    /// <returns>Whether the client has switched to another token, with which a retry may succeed.</returns>
    public bool RecordFailure(ConsulError error, ConsulToken? token)
    {
        if (error.Kind == ConsulErrorKind.Denied && TryReplaceToken(token))
        {
            return true;
        }

        _lastError = error;
        var wasLogged = _rejectionsLoggedAt.TryGetValue(error, out var loggedAt) && Now - loggedAt < ReminderInterval;
        if (error.IsPermanent && !wasLogged)
        {
            _rejectionsLoggedAt[error] = Now;
            ConsulLog.RequestRejected(log, Address, error.Message);
        }

        return false;
    }

    /// <summary>Applies reloaded settings.</summary>
    /// <param name="verify">
    /// Checks the permissions of a new token, and returns the error or null. A token that fails the check is used only
    /// when Consul rejects the current one, so that a typing error does not make the leader lose its lock.
    /// </param>
    public async Task ReloadAsync(ConsulOptions reloaded, Func<ConsulOptions, Task<ConsulError?>> verify)
    {
        var next = Client.Options.WithReloaded(reloaded);
        lock (_tokenLock)
        {
            _unverifiedOptions = null;
            Client.Options = next with { Token = Token };
        }

        if (next.Token == Token)
        {
            return;
        }

        var error = await verify(next);
        lock (_tokenLock)
        {
            if (error is null)
            {
                UseToken(next);
                return;
            }

            _unverifiedOptions = next;
        }

        ConsulLog.NewTokenUnverified(log, error.Message);
    }

    public void Dispose() => Client.Dispose();

    /// <summary>Switches to the unverified token, if there is one and Consul has denied the current token.</summary>
    /// <returns>Whether the denied token is no longer in use. A concurrent request may have replaced it.</returns>
    private bool TryReplaceToken(ConsulToken? denied)
    {
        lock (_tokenLock)
        {
            if (Token == denied && _unverifiedOptions is { } reloaded)
            {
                UseToken(reloaded);
            }

            return Token != denied;
        }
    }

    private void UseToken(ConsulOptions reloaded)
    {
        _unverifiedOptions = null;
        Client.Options = reloaded;
        _rejectionsLoggedAt.Clear();
        ConsulLog.NewTokenInUse(log);
    }
}
