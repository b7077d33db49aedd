using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Consul.Options;
using HaAgent.Dcs.Transport;
using HaAgent.Model.Values;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Consul.Client;

/// <summary>Checks the permissions of the token in <paramref name="options"/>, and returns the error or null.</summary>
internal delegate Task<ConsulError?> TokenCheck(ConsulOptions options, DcsCall call);

/// <summary>
/// Adds timeouts, retries and the reporting of failures to a <see cref="ConsulClient"/>. Thread-safe.
/// </summary>
internal sealed class ConsulConnection(ConsulOptions options, CacheTiming timing, TimeProvider clock, ILogger log)
    : DcsConnection(timing, clock, log)
{
    private static readonly TimeSpan MinRequestTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan InitialBackoff = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMilliseconds(500);

    private readonly RepeatFilter _rejections = new(OutageReporter.ReminderInterval, clock);
    private readonly Lock _lock = new();
    private volatile ConsulError? _lastError;
    private volatile PendingToken? _pendingToken;

    /// <summary>Raised on an arbitrary thread after an attempt has failed because Consul is unavailable.</summary>
    public event Action? Failed;

    public ConsulClient Client { get; } = new(options, clock);

    /// <summary>The host and the port of the Consul agent, for messages.</summary>
    public string Address => Client.Options.Address.Authority;

    /// <summary>The ACL token of the next request. It can change while other requests are in flight.</summary>
    public ConsulToken? Token => Client.Options.Token;

    /// <summary>The error of the last failed attempt; null if none has failed.</summary>
    public ConsulError? LastError => _lastError;

    /// <summary>
    /// The timeout of one request: half of <c>retry_timeout</c>. A shorter timeout would not help, because there is no
    /// other endpoint to try, and the Consul agent itself retries a request while the servers elect a leader.
    /// </summary>
    public TimeSpan RequestTimeout =>
        TimeSpan.FromTicks(Math.Max(MinRequestTimeout.Ticks, Timing.RetryTimeout.Ticks / 2));

    /// <summary>Sends a request once, and records its round-trip time.</summary>
    public async Task<ConsulReply> SendAsync(ConsulRequest request, DcsCall call)
    {
        var sentAt = Now;
        var timeout = Instant.Min(call.Deadline, sentAt + RequestTimeout) - sentAt;
        var reply = await Client.SendAsync(request, timeout, call.Cancellation);
        if (reply.Status is not null)
        {
            RecordRoundTrip(Now - sentAt);
        }

        return reply;
    }

    /// <summary>Repeats an attempt until it succeeds, its error is permanent, or the deadline has passed.</summary>
    /// <returns>The first successful result, or else the most informative error.</returns>
    public async Task<ConsulResult<T>> RetryAsync<T>(Func<Task<ConsulResult<T>>> attempt, DcsCall call)
    {
        // The first retry is immediate, because its usual cause is a changed key or a closed idle connection.
        var backoff = new RetryBackoff(InitialBackoff, MaxBackoff);
        ConsulError? previous = null;
        while (true)
        {
            var aclToken = Token;
            var result = await attempt();
            if (!result.HasFailed)
            {
                return result;
            }

            // The last attempt often has only a fraction of the usual timeout, so its failure says little.
            var isCutShort = result.Error.Kind == ConsulErrorKind.TimedOut && Now + InitialBackoff >= call.Deadline;
            var error = isCutShort ? previous ?? result.Error : result.Error;
            var hasNewToken = await HandleFailureAsync(error, aclToken, call);
            if (error.Kind != ConsulErrorKind.Outdated && !error.IsPermanent)
            {
                Failed?.Invoke();
            }

            if ((error.IsPermanent && !hasNewToken) || !await backoff.TryWaitAsync(call, Clock))
            {
                return error;
            }

            previous = hasNewToken ? null : error;
        }
    }

    /// <summary>
    /// Records a failed attempt, and logs a permanent error unless it was logged recently. After a denial, first checks
    /// a pending token, which sends requests to Consul.
    /// </summary>
    /// <param name="aclToken">The <see cref="Token"/> at the start of the attempt.</param>
    /// <returns>Whether Consul has denied a token that is no longer in use, so that a retry may succeed.</returns>
    public async Task<bool> HandleFailureAsync(ConsulError error, ConsulToken? aclToken, DcsCall call)
    {
        if (error.Kind == ConsulErrorKind.Denied && await TryReplaceDeniedTokenAsync(aclToken, call))
        {
            return true;
        }

        _lastError = error;
        if (error.IsPermanent && _rejections.IsFirst(error.Message))
        {
            ConsulLog.RequestRejected(Log, Address, error.Message);
        }

        return false;
    }

    /// <summary>Applies reloaded settings.</summary>
    /// <param name="verify">
    /// A new token is used only after it has passed this check, so that a typing error does not make the leader lose
    /// its lock. A failed check is repeated whenever Consul denies the current token.
    /// </param>
    public Task ReloadAsync(ConsulOptions reloaded, TokenCheck verify, DcsCall call)
    {
        Client.Options.Tls?.Apply(reloaded.Tls);
        var next = Client.Options.WithReloaded(reloaded);
        lock (_lock)
        {
            _pendingToken = next.Token == Token ? null : new PendingToken(next, verify);
            Client.Options = next with { Token = Token };
        }

        return VerifyPendingTokenAsync(call);
    }

    public override void Dispose() => Client.Dispose();

    private async Task<bool> TryReplaceDeniedTokenAsync(ConsulToken? denied, DcsCall call)
    {
        // A concurrent request or a reload may have replaced the token already.
        if (Token == denied)
        {
            await VerifyPendingTokenAsync(call);
        }

        return Token != denied;
    }

    /// <summary>Switches to the pending token if it passes its check, and logs each new reason why it fails.</summary>
    private async Task VerifyPendingTokenAsync(DcsCall call)
    {
        if (_pendingToken is not { } pending)
        {
            return;
        }

        var error = await pending.Verify(pending.Options, call);
        lock (_lock)
        {
            if (!ReferenceEquals(_pendingToken, pending))
            {
                return;
            }

            if (error is null)
            {
                Client.Options = pending.Options;
                _pendingToken = null;
                _rejections.Clear();
                ConsulLog.NewTokenInUse(Log);
            }
            else if (pending.ShouldLog(error))
            {
                pending.LoggedErrors.Add(error);
                ConsulLog.NewTokenUnverified(Log, error.Message);
            }
        }
    }

    /// <summary>Reloaded settings whose token has not passed its check yet.</summary>
    private sealed record PendingToken(ConsulOptions Options, TokenCheck Verify)
    {
        public HashSet<ConsulError> LoggedErrors { get; } = [];

        public bool ShouldLog(ConsulError error) =>
            LoggedErrors.Count == 0 || (error.IsPermanent && !LoggedErrors.Contains(error));
    }
}
