using Etcdserverpb;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Etcd.Discovery;
using HaAgent.Dcs.Etcd.Endpoints;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;
using HaAgent.Dcs.Transport;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Platform.Network;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Etcd.Client;

/// <summary>
/// Sends requests to an etcd cluster. Handles endpoint selection, timeouts, retries and authentication, and rejects
/// responses from etcd members with a stale Raft term.
/// </summary>
internal sealed class EtcdConnection : DcsConnection
{
    /// <summary>
    /// A timeout counts as a failure of the endpoint only if the call was given at least this much time.
    /// </summary>
    private static readonly TimeSpan MinConclusiveTimeout = TimeSpan.FromSeconds(0.9);

    /// <summary>
    /// Replaces <see cref="MinConclusiveTimeout"/> with a short lease, which has no time to try an unreachable endpoint
    /// twice. On a busy host, the first attempt ends late and leaves the second one less than a full second.
    /// </summary>
    private static readonly TimeSpan MinConclusiveTimeoutOfShortLease = TimeSpan.FromSeconds(0.5);

    private static readonly GrpcStatus NotSentStatus = GrpcStatus.TimedOut(
        "the deadline passed before a request could be sent"
    ) with
    {
        IsCausedByClient = true,
    };

    private static readonly TimeSpan InitialBackoff = TimeSpan.FromSeconds(0.1);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxJitter = TimeSpan.FromSeconds(0.8);

    private readonly EtcdOptions _options;
    private readonly Random _random;
    private readonly SrvChannel? _srvChannel;
    private readonly EtcdOutageDiagnosis _outages;
    private readonly bool _usesSockets;
    private volatile string _lastFailure = "";
    private long _lastRoundTripTicks;

    /// <summary>Creates the connection. No request is sent yet.</summary>
    /// <param name="connect">Creates the gRPC channel for an address. If null, Grpc.Net.Client is used.</param>
    public EtcdConnection(
        EtcdOptions options,
        CacheTiming timing,
        TimeProvider clock,
        Random random,
        ILogger log,
        Func<Uri, IGrpcChannel>? connect = null
    )
        : base(timing, clock, log)
    {
        _options = options;
        _random = random;
        _usesSockets = connect is null;
        _outages = new EtcdOutageDiagnosis(() => Now, log);
        Login = new EtcdLogin(options.User, options.SectionName, Notices, log);
        OpenChannel = connect ?? Connect;
        Endpoints = new EtcdEndpoints(options.Endpoints, OpenChannel, random);
        Verifier = new EndpointVerifier(this, options.RecordedMark);
        Replacement = new ReplacementVerifier(this, options.RecordedMark.ClusterId, options.PreviousClusterId);
        if (options.Endpoints[0].Scheme == EtcdOptions.SrvScheme)
        {
            var discovery = new SrvDiscovery(options, new SrvResolver(options.NameServers), clock);
            _srvChannel = new SrvChannel(discovery, Endpoints, clock, log);
        }
    }

    public EtcdEndpoints Endpoints { get; }
    public RaftTermTracker TermTracker { get; } = new();
    public EndpointVerifier Verifier { get; }
    public ReplacementVerifier Replacement { get; }
    public DcsKeys Keys => _options.Keys;

    /// <summary>Creates a channel to an address. The caller owns it.</summary>
    public Func<Uri, IGrpcChannel> OpenChannel { get; }

    /// <summary>The voting members in the last member list; null if etcd has not revealed them.</summary>
    public DcsVoters? Voters { get; private set; }

    /// <summary>
    /// Whether the list of etcd members must be fetched again. Set after an endpoint switch and after all endpoints
    /// have failed.
    /// </summary>
    public bool MembersMayHaveChanged { get; set; } = true;

    /// <summary>Whether the endpoints are updated from etcd's member list. False if etcd is behind a proxy.</summary>
    public bool DiscoversMembers => _options.DiscoverMembers;

    /// <inheritdoc cref="EtcdOptions.IsUrlAllowed"/>
    public bool IsUrlAllowed(Uri url) => _options.IsUrlAllowed(url);

    /// <summary>The etcd credentials and the current auth token.</summary>
    public EtcdLogin Login { get; }

    /// <summary>The error if the last member list came from etcd's gRPC proxy; otherwise null.</summary>
    public ConfigurationException? ProxyError { get; private set; }

    /// <summary>The error message of the last failed operation; empty if none has failed.</summary>
    public string LastFailure => _lastFailure;

    /// <summary>The timeout of one attempt, given <c>retry_timeout</c> and the current number of endpoints.</summary>
    public TimeSpan AttemptTimeout => AttemptPlan.Create(Timing.RetryTimeout, Endpoints.ServerCount).AttemptTimeout;

    /// <summary>The time that a request needs, judging by the last response, but less than the usual timeout.</summary>
    private TimeSpan NeededTime =>
        Min(TimeSpan.FromTicks(Volatile.Read(ref _lastRoundTripTicks)) * 1.25, AttemptTimeout * 0.9);

    /// <summary>Returns an attempt with the usual timeout, for a request that does not concern the lease.</summary>
    public EtcdAttempt CreateAttempt(EtcdEndpoint endpoint, CancellationToken cancellationToken) =>
        new(endpoint, EtcdChannelKind.Bulk, new(Now + Timing.RetryTimeout, cancellationToken))
        {
            RequestTimeout = AttemptTimeout,
        };

    /// <summary>Sends a request that is safe to repeat, and retries it until the deadline.</summary>
    public Task<GrpcReply<TResponse>> SendAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method,
        TRequest request,
        DcsCall call,
        EtcdChannelKind channelKind = EtcdChannelKind.Bulk
    )
        where TRequest : class
        where TResponse : class =>
        RunAsync(channelKind, EtcdRetryMode.UntilDeadline, attempt => CallAsync(method, request, attempt), call);

    /// <summary>
    /// Runs an operation. If the retry mode allows, retries the operation until it succeeds, fails with an error that
    /// is not retryable, or reaches the deadline.
    /// </summary>
    /// <returns>
    /// The successful reply or the non-retryable error; otherwise the last failure. A retryable failure that the client
    /// itself caused is returned only if there was no other failure.
    /// </returns>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    public async Task<GrpcReply<T>> RunAsync<T>(
        EtcdChannelKind channelKind,
        EtcdRetryMode retryMode,
        Func<EtcdAttempt, Task<GrpcReply<T>>> operation,
        DcsCall call
    )
        where T : class
    {
        var lastReply = GrpcReply<T>.Failed(NotSentStatus);
        var backoff = new RetryBackoff(InitialBackoff, MaxBackoff) { Delay = InitialBackoff };
        do
        {
            var plan = AttemptPlan.Create(
                Min(Timing.RetryTimeout, call.Deadline - Now),
                Endpoints.ServerCount,
                NeededTime
            );
            for (var i = 0; i < plan.Attempts; i++)
            {
                call.Cancellation.ThrowIfCancellationRequested();
                var started = Now;
                if (started >= call.Deadline)
                {
                    return Record(lastReply);
                }

                var deadline = Instant.Min(started + plan.AttemptTimeout, call.Deadline);
                var attempt = new EtcdAttempt(Endpoints.Current, channelKind, call)
                {
                    RequestTimeout = plan.AttemptTimeout,
                };
                var reply = await RunAuthenticatedAsync(operation, attempt);
                if (EtcdErrors.MayBeRefusalOfOneMember(reply.Status))
                {
                    return Record(await TryOtherEndpointsAsync(operation, attempt, reply.Status));
                }

                var statusKind = EtcdErrors.Classify(reply.Status);
                if (statusKind is not (EtcdStatusKind.RetryOtherEndpoint or EtcdStatusKind.RetrySameEndpoint))
                {
                    return Record(reply);
                }

                lastReply = reply.Status.IsCausedByClient && !lastReply.Status.IsCausedByClient ? lastReply : reply;
                if (statusKind == EtcdStatusKind.RetryOtherEndpoint)
                {
                    ReportEndpointFailure(attempt.Endpoint, reply.Status, deadline - started);
                }

                if (retryMode == EtcdRetryMode.Once)
                {
                    return Record(reply);
                }
            }

            MembersMayHaveChanged = true;
        } while (await backoff.TryWaitAsync(call, Clock, NextJitter()));

        return Record(lastReply);
    }

    /// <summary>
    /// Offers a refused operation to the other endpoints, and switches only to one that accepts it. A refusal by the
    /// whole cluster must not move the renewals of the lease to an endpoint that may be down.
    /// </summary>
    private async Task<GrpcReply<T>> TryOtherEndpointsAsync<T>(
        Func<EtcdAttempt, Task<GrpcReply<T>>> operation,
        EtcdAttempt refused,
        GrpcStatus refusal
    )
        where T : class
    {
        foreach (var other in Endpoints.GetServers().Where(other => other != refused.Endpoint))
        {
            if (Now >= refused.Call.Deadline || other.HasFailedSince(Now - Timing.RetryTimeout))
            {
                continue;
            }

            var call = refused.Call with { Deadline = Instant.Min(Now + AttemptTimeout, refused.Call.Deadline) };
            var reply = await RunAuthenticatedAsync(operation, new(other, refused.Channel, call));
            if (reply.IsOk)
            {
                SwitchFrom(refused.Endpoint, refusal, preferred: other);
                return reply;
            }

            if (EtcdErrors.Classify(reply.Status) == EtcdStatusKind.RetryOtherEndpoint)
            {
                other.RecordFailure(Now, isLeaderChange: false);
            }
        }

        return refusal;
    }

    /// <summary>Requests etcd's member list, and updates <see cref="Voters"/>.</summary>
    public async Task<GrpcReply<MemberListResponse>> ListMembersAsync(EtcdAttempt attempt)
    {
        var reply = await CallAsync(EtcdMethods.MemberList, new MemberListRequest(), attempt);
        if (EtcdErrors.IsFromGrpcProxy(reply.Message))
        {
            ProxyError = EtcdErrors.RefuseGrpcProxy(_options.SectionName, attempt.Endpoint.Address);
            return GrpcStatus.TransportError(ProxyError.Message);
        }

        if (reply.Message is { Header.RaftTerm: > 0 } list)
        {
            var ids = list.Members.Where(member => !member.IsLearner).Select(member => member.ID);
            Voters = DcsVoters.From(ids, (long)list.Header.RaftTerm);
            ProxyError = null;
        }

        return reply;
    }

    /// <summary>Returns a random lease ID.</summary>
    public long NextLeaseId()
    {
        lock (_random)
        {
            return _random.NextInt64(1, long.MaxValue);
        }
    }

    /// <summary>
    /// Runs one attempt. If etcd requires a new auth token and a user is configured, logs in and runs the operation
    /// once more.
    /// </summary>
    public async Task<GrpcReply<T>> RunAuthenticatedAsync<T>(
        Func<EtcdAttempt, Task<GrpcReply<T>>> operation,
        EtcdAttempt attempt
    )
        where T : class
    {
        var reply = await operation(attempt);
        if (reply.IsOk)
        {
            Login.ClearError();
        }

        if (EtcdErrors.Classify(reply.Status) != EtcdStatusKind.NeedsLogin)
        {
            return reply;
        }

        if (!Login.HasUser)
        {
            if (_options.Tls?.ClientCertificate is null)
            {
                Login.RecordLoginStatus(reply.Status);
            }

            // No user is configured, so a login is impossible. The status is recorded above as a configuration error,
            // except when a client certificate is used: etcd then also returns this status briefly after a change to
            // its users.
            return reply;
        }

        var status = await Login.AuthenticateAsync(CreateLoginCalls(attempt));
        return status.IsOk ? await operation(attempt) : GrpcReply<T>.Failed(status);
    }

    /// <summary>Returns the requests that a login needs, bound to the endpoint and deadline of an attempt.</summary>
    public LoginCalls CreateLoginCalls(EtcdAttempt attempt)
    {
        return new LoginCalls(AuthenticateAsync, CheckPermissionAsync);

        Task<GrpcReply<AuthenticateResponse>> AuthenticateAsync(AuthenticateRequest request) =>
            CallAsync(EtcdMethods.Authenticate, request, attempt, token: null);

        async Task<GrpcStatus> CheckPermissionAsync(string token)
        {
            var probe = EtcdRequests.ProbePermissions(_options.Keys, _options.Self);
            var reply = await CallAsync(EtcdMethods.Txn, probe, attempt, token);
            return reply.Status;
        }
    }

    /// <summary>Sends one request of an attempt. A response with a stale Raft term is returned as a failure.</summary>
    public Task<GrpcReply<TResponse>> CallAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method,
        TRequest request,
        EtcdAttempt attempt
    )
        where TRequest : class
        where TResponse : class => CallAsync(method, request, attempt, Login.Token);

    private async Task<GrpcReply<TResponse>> CallAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method,
        TRequest request,
        EtcdAttempt attempt,
        string? token
    )
        where TRequest : class
        where TResponse : class
    {
        if (attempt.Endpoint.GetChannel(attempt.Channel) is not { } channel)
        {
            return CreateRemovedStatus(attempt.Endpoint);
        }

        attempt = attempt.ForRequest(Now);
        var knownTerm = TermTracker.Known;
        var allowedTime = attempt.Call.Deadline - Now;
        var refusal = request is AuthenticateRequest ? null : await Verifier.CheckEndpointAsync(attempt, channel);
        var options = new GrpcCallOptions(attempt.Call.Deadline - Now, token);
        var reply = refusal ?? await channel.UnaryAsync(method, request, options, attempt.Call.Cancellation);
        if (reply.Message is not { } response)
        {
            var isOptional = request is StatusRequest or MemberListRequest;
            if (NeedsNewConnection(reply.Status, allowedTime, isOptional) || IsFormerUserRefused(channel, reply.Status))
            {
                attempt.Endpoint.DropChannel(channel);
            }

            var isCausedByClient = reply.Status.IsCausedByClient || !IsEndpointFault(reply.Status, allowedTime);
            return reply.Status.WithEndpoint(attempt.Endpoint) with { IsCausedByClient = isCausedByClient };
        }

        var roundTrip = allowedTime - (attempt.Call.Deadline - Now);
        RecordRoundTrip(roundTrip);
        Volatile.Write(ref _lastRoundTripTicks, roundTrip.Ticks);

        // Skip the Raft term check for a login. A token from a lagging etcd member is harmless. After a restore of
        // etcd, the term is lower, so the check would reject every login, and the read that detects the restore could
        // never get a token.
        if (request is AuthenticateRequest)
        {
            return reply;
        }

        var clusterId = method.GetHeader(response)?.ClusterId ?? 0;
        if (await Replacement.CheckAsync(clusterId, attempt, channel) is { } objection)
        {
            if (NeedsNewConnection(objection, allowedTime, isOptional: false))
            {
                attempt.Endpoint.DropChannel(channel);
            }

            return objection.WithEndpoint(attempt.Endpoint);
        }

        attempt.Endpoint.IsUnverified = false;
        var isLinearizableRead = request is RangeRequest { Serializable: false };
        if (TermTracker.CheckHeader(method.GetHeader(response), knownTerm, isLinearizableRead) is { } rejection)
        {
            return rejection.WithEndpoint(attempt.Endpoint);
        }

        if (isLinearizableRead)
        {
            _outages.RecordSuccess();
            attempt.Endpoint.RecordSuccess();
        }

        return reply;
    }

    /// <summary>Sends a request that is needed to verify a server, so its response is not verified.</summary>
    public Task<GrpcReply<TResponse>> SendUncheckedAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method,
        TRequest request,
        EtcdAttempt attempt,
        IGrpcChannel channel
    )
        where TRequest : class
        where TResponse : class =>
        channel.UnaryAsync(method, request, new(attempt.Call.Deadline - Now, Login.Token), attempt.Call.Cancellation);

    /// <summary>Opens a watch.</summary>
    public async Task<GrpcReply<IWatchStream>> WatchAsync(WatchRequest request, EtcdAttempt attempt)
    {
        if (attempt.Endpoint.GetChannel(attempt.Channel) is not { } channel)
        {
            return CreateRemovedStatus(attempt.Endpoint);
        }

        var reply = await channel.WatchAsync(
            request,
            new GrpcCallOptions(attempt.ForRequest(Now).Call.Deadline - Now, Login.Token),
            attempt.Call.Cancellation
        );
        return reply.IsOk ? reply : GrpcReply<IWatchStream>.Failed(reply.Status.WithEndpoint(attempt.Endpoint));
    }

    /// <summary>
    /// Records the failure, discards the auth token, and switches to the next endpoint if the failed one is still
    /// current. Does nothing if the call timed out because the endpoint was given too little time to respond.
    /// Keeps an endpoint that reported the end of an election while the call was in progress.
    /// </summary>
    public void ReportEndpointFailure(EtcdEndpoint endpoint, GrpcStatus status, TimeSpan allowedTime)
    {
        if (!IsEndpointFault(status, allowedTime))
        {
            return;
        }

        RecordOutageEvidence(endpoint, status);
        endpoint.RecordFailure(Now, EtcdErrors.IsLeaderChange(status));

        // A member that has just learned of a new Raft leader works again, and the call failed only because it waited
        // for the old leader. The next endpoint might be that old leader, and an attempt there could use up the rest of
        // a short lease.
        if (endpoint.HasReportedLeaderChangeSince(Now - allowedTime))
        {
            return;
        }

        // Discard the auth token, because it may be the cause of the failure. A token contains a Raft index, and a
        // restored etcd blocks any request with that token until its Raft log reaches that index.
        Login.ForgetToken();
        SwitchFrom(endpoint, status, preferred: null);
    }

    private void SwitchFrom(EtcdEndpoint endpoint, GrpcStatus status, EtcdEndpoint? preferred)
    {
        if (Endpoints.TrySwitchFrom(endpoint, avoidFailedSince: Now - Timing.RetryTimeout, preferred))
        {
            MembersMayHaveChanged = true;
            DcsLog.EndpointSwitched(Log, endpoint.ToString(), Endpoints.Current.ToString(), status.ToString());
        }
    }

    /// <summary>
    /// Records a failure for the log messages about an etcd outage, without switching to another endpoint.
    /// </summary>
    public void RecordOutageEvidence(EtcdEndpoint endpoint, GrpcStatus status) =>
        _outages.RecordFailure(endpoint.ToString(), status, Endpoints.ServerCount);

    /// <summary>Updates <see cref="LastFailure"/>. A failure that the client caused replaces no earlier one.</summary>
    public void RecordStatus(GrpcStatus status)
    {
        if (!status.IsOk && (!status.IsCausedByClient || _lastFailure.Length == 0))
        {
            _lastFailure = status.ToString();
        }
    }

    /// <summary>Resolves all endpoints in the background, because DNS may fail before they are needed.</summary>
    public void PrefetchAddresses()
    {
        foreach (var url in Endpoints.All.Where(url => _usesSockets && url.Scheme != EtcdOptions.SrvScheme))
        {
            HostResolver.Shared.Prefetch(url.IdnHost);
        }
    }

    public override void Dispose() => Endpoints.Dispose();

    private GrpcReply<T> Record<T>(GrpcReply<T> reply)
        where T : class
    {
        RecordStatus(reply.Status);
        return reply;
    }

    /// <param name="isOptional">Whether a healthy server or proxy may reject the request.</param>
    private bool NeedsNewConnection(GrpcStatus status, TimeSpan allowedTime, bool isOptional) =>
        status.Origin switch
        {
            GrpcOrigin.Deadline or GrpcOrigin.Transport => IsEndpointFault(status, allowedTime),

            // Behind a load balancer, only a new connection can reach another member.
            GrpcOrigin.SeparateCluster => true,
            GrpcOrigin.Server when !isOptional => !DiscoversMembers
                && EtcdErrors.Classify(status) == EtcdStatusKind.RetryOtherEndpoint
                && !EtcdErrors.IsLeaderChange(status),
            _ => false,
        };

    /// <summary>etcd takes the user from the certificate with which the connection was opened.</summary>
    private bool IsFormerUserRefused(IGrpcChannel channel, GrpcStatus status) =>
        EtcdErrors.IsRefusal(status)
        && channel is GrpcNetChannel opened
        && opened.ClientSubject != _options.Tls?.ClientCertificate?.Subject;

    private bool IsEndpointFault(GrpcStatus status, TimeSpan allowedTime)
    {
        var isLeaseShort = Timing.Ttl < TimingLimits.PatroniMinimums.Ttl;
        var minimum = isLeaseShort ? MinConclusiveTimeoutOfShortLease : MinConclusiveTimeout;
        return status.Origin != GrpcOrigin.Deadline || (allowedTime >= minimum && allowedTime >= NeededTime);
    }

    private static GrpcStatus CreateRemovedStatus(EtcdEndpoint endpoint) =>
        GrpcStatus.TransportError("the endpoint is no longer in use").WithEndpoint(endpoint) with
        {
            IsCausedByClient = true,
        };

    private TimeSpan NextJitter()
    {
        lock (_random)
        {
            return MaxJitter * _random.NextDouble();
        }
    }

    private IGrpcChannel Connect(Uri address)
    {
        if (address.Scheme == EtcdOptions.SrvScheme)
        {
            return _srvChannel!; // Never null here: the constructor creates the channel for an srv:// endpoint.
        }

        var timeout = AttemptTimeout / 2;
        var connectTimeout = timeout > TimeSpan.FromSeconds(1) ? timeout : TimeSpan.FromSeconds(1);
        return new GrpcNetChannel(address, DcsHttpHandler.Create(connectTimeout, _options.Tls), Clock)
        {
            ClientSubject = _options.Tls?.ClientCertificate?.Subject,
        };
    }

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;
}
