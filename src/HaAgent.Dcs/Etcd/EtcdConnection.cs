using Etcdserverpb;
using HaAgent.Core.Model;
using HaAgent.Dcs.Discovery;
using HaAgent.Dcs.Grpc;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Etcd;

/// <summary>
/// Sends requests to an etcd cluster. Handles endpoint selection, timeouts, retries and authentication, and rejects
/// responses from members with a stale Raft term.
/// </summary>
internal sealed class EtcdConnection : IDisposable
{
    /// <summary>A timeout shorter than this does not count as a failure of the endpoint.</summary>
    private static readonly TimeSpan FairTry = TimeSpan.FromSeconds(0.9);

    private static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(0.1);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestJitter = TimeSpan.FromSeconds(0.8);

    private readonly EtcdOptions _options;
    private readonly TimeProvider _clock;
    private readonly Random _random;
    private readonly ILogger _log;
    private readonly SrvChannel? _discovery;
    private volatile EtcdTiming _timing;

    /// <summary>Creates the connection. No request is sent yet.</summary>
    /// <param name="connect">Creates the gRPC channel for an address. If null, Grpc.Net.Client is used.</param>
    public EtcdConnection(
        EtcdOptions options,
        EtcdTiming timing,
        TimeProvider clock,
        Random random,
        ILogger log,
        Func<Uri, IGrpcChannel>? connect = null
    )
    {
        _options = options;
        _timing = timing;
        _clock = clock;
        _random = random;
        _log = log;
        Notices = new EtcdNotices(log);
        Login = new EtcdLogin(options.User, options.SectionName, Notices, log);
        Endpoints = new EtcdEndpoints(options.Endpoints, connect ?? Connect, random);
        if (options.Endpoints[0].Scheme == EtcdOptions.SrvScheme)
        {
            var discovery = new SrvDiscovery(options, new NameServers(options.NameServers), clock);
            _discovery = new SrvChannel(discovery, Endpoints, clock, log);
        }
    }

    public EtcdEndpoints Endpoints { get; }
    public TermGuard Guard { get; } = new();
    public EtcdNotices Notices { get; }
    public RoundTrips RoundTrips { get; } = new();

    public EtcdTiming Timing
    {
        get => _timing;
        set => _timing = value;
    }

    /// <summary>
    /// Whether the member list needs a refresh. Set after an endpoint switch and after all endpoints have failed.
    /// </summary>
    public bool MembersMayHaveChanged { get; set; } = true;

    /// <summary>Whether the endpoints are updated from etcd's member list. False if etcd is behind a proxy.</summary>
    public bool Discovers => _options.DiscoverMembers;

    /// <inheritdoc cref="EtcdOptions.Allows"/>
    public bool Allows(Uri url) => _options.Allows(url);

    /// <summary>The etcd credentials and the current auth token.</summary>
    public EtcdLogin Login { get; }

    public Instant Now => Instant.Now(_clock);

    /// <summary>The timeout of one attempt, given <c>retry_timeout</c> and the current number of endpoints.</summary>
    public TimeSpan TryTime => AttemptPlan.For(_timing.RetryTimeout, Endpoints.Count).Each;

    /// <summary>
    /// Runs an operation, and retries it as the retry mode allows until it has a definite result or the deadline
    /// passes.
    /// </summary>
    /// <returns>The definite result, or else the failure of the last attempt.</returns>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    public async Task<GrpcReply<T>> RunAsync<T>(
        EtcdPath path,
        EtcdEffort effort,
        Func<EtcdAttempt, Task<GrpcReply<T>>> attempt,
        Instant notAfter,
        CancellationToken stop
    )
        where T : class
    {
        var last = GrpcReply<T>.Failed(GrpcStatus.TimedOut("the deadline passed before a request could be sent"));
        var pause = FirstPause;
        while (true)
        {
            var plan = AttemptPlan.For(Smaller(_timing.RetryTimeout, notAfter - Now), Endpoints.Count);
            for (var i = 0; i < plan.Attempts; i++)
            {
                stop.ThrowIfCancellationRequested();
                var started = Now;
                if (started >= notAfter)
                {
                    return last;
                }

                var current = new EtcdAttempt(Endpoints.Current, Instant.Min(started + plan.Each, notAfter));
                var reply = await AuthenticatedAsync(path, attempt, current, stop);
                var meaning = EtcdErrors.Meaning(reply.Status);
                if (meaning is not (EtcdMeaning.AnotherEndpoint or EtcdMeaning.Again))
                {
                    return reply;
                }

                last = reply;
                if (meaning == EtcdMeaning.AnotherEndpoint)
                {
                    Leave(current.Endpoint, reply.Status, current.Deadline - started);
                }

                if (effort == EtcdEffort.Once)
                {
                    return reply;
                }
            }

            MembersMayHaveChanged = true;
            var wait = pause + Jitter();
            if (Now + wait >= notAfter)
            {
                return last;
            }

            await Task.Delay(wait, _clock, stop);
            pause = Smaller(pause * 2, LongestPause);
        }
    }

    /// <summary>Runs one attempt. If etcd rejects the auth token, logs in and runs the operation once more.</summary>
    public async Task<GrpcReply<T>> AuthenticatedAsync<T>(
        EtcdPath path,
        Func<EtcdAttempt, Task<GrpcReply<T>>> attempt,
        EtcdAttempt current,
        CancellationToken stop
    )
        where T : class
    {
        var reply = await attempt(current);
        if (reply.IsOk)
        {
            Login.NoteAnswer();
        }

        if (EtcdErrors.Meaning(reply.Status) != EtcdMeaning.Authenticate)
        {
            return reply;
        }

        if (!Login.HasUser)
        {
            if (_options.Tls?.ClientCertificateContext is null)
            {
                Login.NoteRefusal(reply.Status);
            }

            // There is no password to log in with. With a client certificate this is not reported as a configuration
            // error, because etcd returns the same status code right after a change to its users.
            return reply;
        }

        var status = await Login.AuthenticateAsync(LoginAt(path, current, stop));
        return status.IsOk ? await attempt(current) : GrpcReply<T>.Failed(status);
    }

    /// <summary>Returns the requests that a login needs, bound to the endpoint and deadline of an attempt.</summary>
    public LoginCalls LoginAt(EtcdPath path, EtcdAttempt attempt, CancellationToken stop)
    {
        return new LoginCalls(AuthenticateAsync, CheckPermissionAsync);

        Task<GrpcReply<AuthenticateResponse>> AuthenticateAsync(AuthenticateRequest request) =>
            CallAsync(path, EtcdMethods.Authenticate, request, attempt, token: null, stop);

        async Task<GrpcStatus> CheckPermissionAsync(string token)
        {
            var probe = EtcdTransactions.NameLeader(_options.Keys);
            var reply = await CallAsync(path, EtcdMethods.Txn, probe, attempt, token, stop);
            return reply.Status;
        }
    }

    /// <summary>Sends one request of an attempt. A response with a stale Raft term is returned as a failure.</summary>
    public Task<GrpcReply<TResponse>> CallAsync<TRequest, TResponse>(
        EtcdPath path,
        GrpcMethod<TRequest, TResponse> method,
        TRequest request,
        EtcdAttempt attempt,
        CancellationToken stop
    )
        where TRequest : class
        where TResponse : class => CallAsync(path, method, request, attempt, Login.Token, stop);

    private async Task<GrpcReply<TResponse>> CallAsync<TRequest, TResponse>(
        EtcdPath path,
        GrpcMethod<TRequest, TResponse> method,
        TRequest request,
        EtcdAttempt attempt,
        string? token,
        CancellationToken stop
    )
        where TRequest : class
        where TResponse : class
    {
        if (attempt.Endpoint.Channel(path) is not { } channel)
        {
            return GrpcReply<TResponse>.Failed(Dropped(attempt.Endpoint));
        }

        var known = Guard.Known;
        var hadTime = attempt.Deadline - Now;
        var reply = await channel.UnaryAsync(method, request, new GrpcCall(hadTime, token), stop);
        if (reply.Message is not { } answer)
        {
            if (reply.Status.Origin is GrpcOrigin.Deadline or GrpcOrigin.Transport && IsAtFault(reply.Status, hadTime))
            {
                attempt.Endpoint.Drop(channel);
            }

            return GrpcReply<TResponse>.Failed(reply.Status.From(attempt.Endpoint));
        }

        RoundTrips.Add(hadTime - (attempt.Deadline - Now));

        // Skip the term check for a login. A token from a lagging member is harmless, and the read that detects a
        // restore of etcd needs a token.
        if (request is AuthenticateRequest)
        {
            return reply;
        }

        var isLinearizableRead = request is RangeRequest { Serializable: false };
        return Guard.Judge(method.Header(answer), known, isLinearizableRead) is { } fault
            ? GrpcReply<TResponse>.Failed(fault.From(attempt.Endpoint))
            : reply;
    }

    /// <summary>Opens a watch.</summary>
    public async Task<GrpcReply<IWatchStream>> WatchAsync(
        WatchRequest request,
        EtcdAttempt attempt,
        CancellationToken stop
    )
    {
        if (attempt.Endpoint.Channel(EtcdPath.Bulk) is not { } channel)
        {
            return GrpcReply<IWatchStream>.Failed(Dropped(attempt.Endpoint));
        }

        var reply = await channel.WatchAsync(request, new GrpcCall(attempt.Deadline - Now, Login.Token), stop);
        return reply.IsOk ? reply : GrpcReply<IWatchStream>.Failed(reply.Status.From(attempt.Endpoint));
    }

    /// <summary>
    /// Switches to the next endpoint, provided that the failed endpoint is still the current one and had enough time to
    /// respond.
    /// </summary>
    public void Leave(EtcdEndpoint endpoint, GrpcStatus status, TimeSpan hadTime)
    {
        if (!IsAtFault(status, hadTime))
        {
            return;
        }

        // A token contains a Raft index. A restored etcd does not reject such a token, but blocks the request until its
        // log reaches that index.
        Login.ForgetToken();
        if (Endpoints.Leave(endpoint))
        {
            MembersMayHaveChanged = true;
            DcsLog.EndpointLeft(_log, endpoint.ToString(), Endpoints.Current.ToString(), status.ToString());
        }
    }

    public void Dispose() => Endpoints.Dispose();

    private static bool IsAtFault(GrpcStatus status, TimeSpan hadTime) =>
        status.Origin != GrpcOrigin.Deadline || hadTime >= FairTry;

    private static GrpcStatus Dropped(EtcdEndpoint endpoint) =>
        GrpcStatus.Broken("the endpoint is no longer in use").From(endpoint);

    private TimeSpan Jitter()
    {
        lock (_random)
        {
            return LongestJitter * _random.NextDouble();
        }
    }

    private IGrpcChannel Connect(Uri address)
    {
        if (address.Scheme == EtcdOptions.SrvScheme)
        {
            return _discovery!; // The constructor creates it if the configured endpoint has this scheme.
        }

        var timeout = TryTime / 2;
        var connectTimeout = timeout > TimeSpan.FromSeconds(1) ? timeout : TimeSpan.FromSeconds(1);
        return new GrpcNetChannel(address, Http2Handlers.Create(connectTimeout, _options.Tls), _clock);
    }

    private static TimeSpan Smaller(TimeSpan a, TimeSpan b) => a < b ? a : b;
}
