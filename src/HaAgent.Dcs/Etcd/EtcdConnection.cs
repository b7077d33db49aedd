using Etcdserverpb;
using HaAgent.Core.Model;
using HaAgent.Dcs.Discovery;
using HaAgent.Dcs.Grpc;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Etcd;

/// <summary>Calls to the members of etcd. Decides which endpoint is asked, for how long, with which token, and which answers are believed.</summary>
internal sealed class EtcdConnection : IDisposable
{
    /// <summary>An endpoint that had less time than this to answer is not blamed for its silence.</summary>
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

    /// <param name="connect">What carries gRPC to an address; null: a channel of Grpc.Net.Client.</param>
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
        Notices = new(log);
        Login = new(options.User, options.SectionName, Notices, log);
        Endpoints = new(options.Endpoints, connect ?? Connect, random);
        _discovery =
            options.Endpoints[0].Scheme == SrvDiscovery.Scheme
                ? new(new(options, new(options.NameServers), clock), Endpoints, clock, log)
                : null;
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

    /// <summary>Set after all endpoints have failed, and after a change of the endpoint: the list of members may be out of date.</summary>
    public bool MembersMayHaveChanged { get; set; } = true;

    /// <summary>Ask the cluster for its members; not behind proxies.</summary>
    public bool Discovers => _options.DiscoverMembers;

    /// <inheritdoc cref="EtcdOptions.Allows"/>
    public bool Allows(Uri url) => _options.Allows(url);

    /// <summary>The user, and the token that etcd gave for it.</summary>
    public EtcdLogin Login { get; }

    public Instant Now => Instant.Now(_clock);

    /// <summary>How long one try may take at present.</summary>
    public TimeSpan TryTime => AttemptPlan.For(_timing.RetryTimeout, Endpoints.Count).Each;

    /// <summary>Repeats <paramref name="attempt"/> until it has a definite answer or the time is up.</summary>
    /// <returns>The attempt's answer, or the last status: one that proves a loss, or one that tells nothing.</returns>
    /// <exception cref="OperationCanceledException"><paramref name="stop"/> was signalled.</exception>
    public async Task<GrpcReply<T>> RunAsync<T>(
        EtcdPath path,
        EtcdEffort effort,
        Func<EtcdAttempt, Task<GrpcReply<T>>> attempt,
        Instant notAfter,
        CancellationToken stop
    )
        where T : class
    {
        var last = GrpcReply<T>.Failed(GrpcStatus.TimedOut("no time was left to ask"));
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

    /// <summary>One attempt. If the token is not valid, it gets a new one and tries once more.</summary>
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

            return reply; // with a certificate the user cannot change; the same code also means that etcd has just changed its users
        }

        var status = await Login.AuthenticateAsync(LoginAt(path, current, stop));
        return status.IsOk ? await attempt(current) : GrpcReply<T>.Failed(status);
    }

    /// <summary>How to log in within an attempt.</summary>
    public LoginCalls LoginAt(EtcdPath path, EtcdAttempt attempt, CancellationToken stop) =>
        new(
            request => CallAsync(path, EtcdMethods.Authenticate, request, attempt, token: null, stop),
            async token =>
                (
                    await CallAsync(
                        path,
                        EtcdMethods.Txn,
                        EtcdTransactions.NameLeader(_options.Keys),
                        attempt,
                        token,
                        stop
                    )
                ).Status
        );

    /// <summary>One request within an attempt. An answer of a member that lags behind is a failure.</summary>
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

        // A token from a lagging member does no harm, and the read that proves a restore needs one.
        if (request is AuthenticateRequest)
        {
            return reply;
        }

        return Guard.Judge(method.Header(answer), known, request is RangeRequest { Serializable: false }) is { } fault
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

    /// <summary>Changes to the next endpoint, if this one is still in use and had enough time to answer.</summary>
    public void Leave(EtcdEndpoint endpoint, GrpcStatus status, TimeSpan hadTime)
    {
        if (!IsAtFault(status, hadTime))
        {
            return;
        }

        // A token names a Raft index. A restored etcd does not reject it, but waits until its log reaches that index.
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
        GrpcStatus.Broken("the endpoint is not in use any more").From(endpoint);

    private TimeSpan Jitter()
    {
        lock (_random)
        {
            return LongestJitter * _random.NextDouble();
        }
    }

    private IGrpcChannel Connect(Uri address)
    {
        if (address.Scheme == SrvDiscovery.Scheme)
        {
            return _discovery!; // made for such an address
        }

        var timeout = TryTime / 2;
        var connectTimeout = timeout > TimeSpan.FromSeconds(1) ? timeout : TimeSpan.FromSeconds(1);
        return new GrpcNetChannel(address, Http2Handlers.Create(connectTimeout, _options.Tls), _clock);
    }

    private static TimeSpan Smaller(TimeSpan a, TimeSpan b) => a < b ? a : b;
}
