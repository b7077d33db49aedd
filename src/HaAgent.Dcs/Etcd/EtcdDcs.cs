using System.Collections.Immutable;
using Etcdserverpb;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Contracts;
using HaAgent.Dcs.Etcd.Caching;
using HaAgent.Dcs.Etcd.Client;
using HaAgent.Dcs.Etcd.Endpoints;
using HaAgent.Dcs.Etcd.Locking;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Etcd.V2;
using HaAgent.Dcs.Records;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Etcd;

/// <summary>
/// Implements the agent's DCS on etcd v3. It manages one lease, the leader lock, and a cache of the cluster's keys. A
/// watch keeps the cache current.
/// </summary>
/// <remarks>See docs/etcd.md and docs/adr/0016-etcd-over-grpc-net-client.md.</remarks>
public sealed class EtcdDcs : IAgentDcs
{
    private readonly EtcdOptions _options;
    private readonly EtcdClient _client;
    private readonly EtcdConnection _connection;
    private readonly EtcdLease _lease;
    private readonly EtcdLeaderLock _leaderLock;
    private readonly EtcdWatch _watch;
    private readonly KeyCache _cache;
    private readonly KeyCacheRefresher _refresher;
    private readonly DcsKeys _keys;
    private readonly NodeName _self;
    private readonly TimeProvider _clock;
    private readonly RenewalDetector _renewals = new();

    private EtcdDcs(EtcdOptions options, EtcdConnection connection, TimeProvider clock, ILogger log)
    {
        _options = options;
        _keys = options.Keys;
        _self = options.Self;
        _clock = clock;
        _connection = connection;
        _client = new EtcdClient(options, connection);
        _cache = new KeyCache(_self);
        _lease = new EtcdLease(_connection, log);
        _refresher = new KeyCacheRefresher(_connection, _cache, _keys);
        _leaderLock = new EtcdLeaderLock(_client, _lease, _refresher, options, log);
        _watch = new EtcdWatch(_client, _refresher, clock, log);

        // In Patroni, a section with this name selects the v2 API.
        JoinCheck = options.SectionName == "etcd" ? new EtcdV2Check(this, options, log) : null;
        _cache.Changed += change => Changed?.Invoke(change);
        _watch.Changed += change => Changed?.Invoke(change);
    }

    public event Action<DcsChange>? Changed;

    public event Action<LeaseId>? WritingMemberKey;

    public DcsReading Latest => _watch.Latest;

    public string Name => EtcdBackend.ProductName;

    public LeaseTerms LeaseTerms => LeaseTerms.Exact;

    public IJoinCheck? JoinCheck { get; }

    public IReadOnlyList<string> Notices => _client.Notices;

    public string LastFailure => _client.LastFailure;

    public ConfigurationException? LoginError => _connection.Login.Error;

    /// <inheritdoc/>
    public bool IsNameUnverified
    {
        get => _leaderLock.Ownership.IsNameUnverified;
        set => _leaderLock.Ownership.IsNameUnverified = value;
    }

    public DelayHistogram RoundTrips => _connection.RoundTrips.Histogram;

    /// <summary>
    /// Creates the DCS and starts the watch. <see cref="Latest"/> is unavailable until etcd first responds.
    /// </summary>
    /// <param name="clock">Measures lease deadlines, so it must keep counting while the host is suspended.</param>
    public static EtcdDcs Start(
        EtcdOptions options,
        CacheTiming timing,
        TimeProvider clock,
        Random random,
        ILogger log
    ) => Start(options, new EtcdConnection(options, timing, clock, random, log), clock, log);

    internal static EtcdDcs Start(EtcdOptions options, EtcdConnection connection, TimeProvider clock, ILogger log)
    {
        var dcs = new EtcdDcs(options, connection, clock, log);
        dcs._watch.Start();
        return dcs;
    }

    public Task<DcsReading> ReadAsync(Instant deadline, CancellationToken cancellationToken) =>
        CacheWaiter.WaitAsync(() => _watch.NextRefresh, () => _watch.Latest, deadline, _clock, cancellationToken);

    public Task<DcsReading> ReadFreshAsync(Instant deadline, CancellationToken cancellationToken) =>
        _client.ReadAsync(deadline, cancellationToken);

    public async Task<string?> FindAccessProblemAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        var probe = EtcdRequests.ProbePermissions(_keys, _self);
        var reply = await _connection.RunAsync(
            EtcdChannelKind.Bulk,
            EtcdRetryMode.UntilDeadline,
            attempt => _connection.CallAsync(EtcdChannelKind.Bulk, EtcdMethods.Txn, probe, attempt, cancellationToken),
            _connection.Now + timeout,
            cancellationToken
        );
        return reply.IsOk
            ? null
            : LoginError?.Message ?? $"{_options.SectionName}: the cluster's keys are not accessible: {reply.Status}";
    }

    /// <summary>Checks whether the cluster has keys in etcd's v2 key space, which v3 clients cannot see.</summary>
    /// <param name="timeout">The timeout for each step: listing the members, and querying them.</param>
    /// <remarks>
    /// All etcd members are queried, not only the configured hosts, because the v2 API can be enabled on some members
    /// and disabled on others.
    /// </remarks>
    public async Task<V2KeysResult> CheckV2KeysAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        var queriedEndpoint = _connection.Endpoints.Current;
        var reply = await _connection.RunAsync(
            EtcdChannelKind.Bulk,
            EtcdRetryMode.UntilDeadline,
            attempt =>
            {
                queriedEndpoint = attempt.Endpoint;
                return _connection.CallAsync(
                    EtcdChannelKind.Bulk,
                    EtcdMethods.MemberList,
                    new MemberListRequest(),
                    attempt,
                    cancellationToken
                );
            },
            _connection.Now + timeout,
            cancellationToken
        );
        if (reply.Message is not { } list)
        {
            return new V2KeysResult.Unknown($"could not get the etcd member list: {reply.Status}");
        }

        var result = await V2KeyCheck.QueryAsync(
            _options,
            V2KeyCheck.GetMemberAddresses(list, queriedEndpoint.Address, isProxy: !_connection.DiscoversMembers),
            timeout,
            _clock,
            cancellationToken
        );

        // The advertised client URLs may be unreachable from this host. Fall back to the configured endpoints if there
        // are enough of them to cover all members.
        var configured = _options.Endpoints.Distinct().Select(url => ImmutableArray.Create(url)).ToImmutableArray();
        if (
            result is not V2KeysResult.Unknown
            || !_connection.DiscoversMembers
            || configured.Length < list.Members.Count
        )
        {
            return result;
        }

        var fallback = await V2KeyCheck.QueryAsync(_options, configured, timeout, _clock, cancellationToken);
        return fallback is V2KeysResult.Unknown ? result : fallback;
    }

    public void InheritLeases(IEnumerable<LeaseId> leases) => _leaderLock.Ownership.InheritLeases(leases);

    /// <remarks>See "LeaseTimeToLive" in the etcd API reference.</remarks>
    public async Task<bool> IsBeingRenewedAsync(LeaseId lease, Instant deadline, CancellationToken cancellationToken)
    {
        var request = new LeaseTimeToLiveRequest { ID = lease.ToNumber() };
        var requestedAt = _connection.Now;
        var reply = await _connection.RunAsync(
            EtcdChannelKind.Bulk,
            EtcdRetryMode.UntilDeadline,
            attempt =>
                _connection.CallAsync(
                    EtcdChannelKind.Bulk,
                    EtcdMethods.LeaseTimeToLive,
                    request,
                    attempt,
                    cancellationToken
                ),
            deadline,
            cancellationToken
        );
        return reply.Message is { } response
            && _renewals.ShowsRenewal(
                request.ID,
                new LeaseTimeToLive(TimeSpan.FromSeconds(response.TTL), response.Header.RaftTerm),
                requestedAt,
                _connection.Now
            );
    }

    public Task<LeaseResult> AcquireAsync(Instant deadline, CancellationToken cancellationToken) =>
        _leaderLock.AcquireAsync(deadline, cancellationToken);

    public Task<LeaseResult> ForceAcquireAsync(Instant deadline, CancellationToken cancellationToken) =>
        _leaderLock.ForceAcquireAsync(deadline, cancellationToken);

    public Task<LeaseResult> RenewAsync(bool mayCreate, Instant deadline, CancellationToken cancellationToken) =>
        _leaderLock.RenewAsync(mayCreate, deadline, cancellationToken);

    public Task<LeaseResult> ReclaimAsync(DcsVersion expected, Instant deadline, CancellationToken cancellationToken) =>
        _leaderLock.ReclaimAsync(expected, deadline, cancellationToken);

    public Task<WriteOutcome> ReleaseAsync(Instant deadline, CancellationToken cancellationToken) =>
        _leaderLock.ReleaseAsync(deadline, cancellationToken);

    public async Task<WriteOutcome> WriteMemberAsync(string json, Instant deadline, CancellationToken cancellationToken)
    {
        var name = DcsKeys.GetMemberKeyName(_self);
        var lease = await EnsureLeaseAsync(deadline, cancellationToken);

        // While the check for a duplicate member name is incomplete, the member key may belong to another agent with
        // the same name. Overwriting the key would erase that agent's connection and REST API URLs.
        if (lease is null || IsNameUnverified)
        {
            return WriteOutcome.Unknown;
        }

        if (_cache.Find(name) is { } stored && stored.Value == json && stored.Lease == lease.LeaseId)
        {
            return WriteOutcome.Written;
        }

        WritingMemberKey?.Invoke(lease.LeaseId);
        using var ownWrite = _cache.BeginOwnWrite(name, json);
        var write = await _client.TransactAsync(
            EtcdChannelKind.Bulk,
            _keys.GetMemberPath(_self),
            EtcdRequests.Set(_keys.GetMemberPath(_self), json, lease.Id),
            EtcdRetryMode.Once,
            key => key?.Value == json && key.Lease == lease.LeaseId,
            deadline,
            cancellationToken
        );
        if (write.Outcome == WriteOutcome.Conflict)
        {
            // This write is unconditional, so a conflict means that the lease no longer exists. The next call gets a
            // new lease.
            _lease.Forget(lease.Id);
        }

        return UpdateCache(name, write);
    }

    public async Task<WriteOutcome> RenewSessionAsync(Instant deadline, CancellationToken cancellationToken)
    {
        var reply = await _connection.RunAsync(
            EtcdChannelKind.Lease,
            EtcdRetryMode.UntilDeadline,
            attempt => _lease.RenewOrGrantAsync(attempt, cancellationToken),
            deadline,
            cancellationToken
        );
        if (!reply.IsOk)
        {
            _client.RecordFailure(reply.Status);
        }

        return reply.IsOk ? WriteOutcome.Written : WriteOutcome.Unknown;
    }

    public async Task<WriteOutcome> CreateAsync(
        DcsRecord record,
        string value,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        var name = DcsKeys.GetName(record);
        using var ownWrite = _cache.BeginOwnWrite(name, value);
        var isBootstrapClaim = record == DcsRecord.Initialize && value.Length == 0;
        var creating =
            isBootstrapClaim && FindOwnMemberKey() is { } member
                ? _client.ClaimBootstrapAsync(_self, member, deadline, cancellationToken)
                : _client.CreateKeyAsync(record, value, deadline, cancellationToken);
        return UpdateCache(name, await creating);
    }

    public async Task<WriteOutcome> WriteAsync(
        DcsRecord record,
        string value,
        DcsVersion? expected,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        using var ownWrite = _cache.BeginOwnWrite(DcsKeys.GetName(record), value);
        return UpdateCache(
            DcsKeys.GetName(record),
            await _client.WriteKeyAsync(record, value, expected, deadline, cancellationToken)
        );
    }

    public async Task<WriteOutcome> DeleteAsync(
        DcsRecord record,
        DcsVersion? expected,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        using var ownWrite = _cache.BeginOwnWrite(DcsKeys.GetName(record), value: null);
        return UpdateCache(
            DcsKeys.GetName(record),
            await _client.DeleteKeyAsync(record, expected, deadline, cancellationToken)
        );
    }

    public async Task<WriteOutcome> WriteIfLeaderAsync(
        DcsRecord record,
        string? value,
        DcsVersion expected,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        if (_leaderLock.Tenure is not { } tenure)
        {
            return WriteOutcome.Conflict;
        }

        using var ownWrite = _cache.BeginOwnWrite(DcsKeys.GetName(record), value);
        return UpdateCache(
            DcsKeys.GetName(record),
            await _client.WriteKeyAsLeaderAsync(_self, tenure, record, value, expected, deadline, cancellationToken)
        );
    }

    public void Configure(TimeSpan ttl, TimeSpan loopWait, TimeSpan retryTimeout) =>
        _watch.ChangeTiming(new CacheTiming(ttl, loopWait, retryTimeout));

    public IServiceRegistry? StartServiceRegistry(Func<ServiceInstance?> describe) => null;

    public Task ReloadAsync(IDcsBackend reloaded, CancellationToken cancellationToken) =>
        reloaded is EtcdBackend etcd ? ReloadCredentialsAsync(etcd.Options, cancellationToken) : Task.CompletedTask;

    /// <summary>
    /// Switches to the certificates of a reloaded configuration, and to its user name and password as soon as etcd
    /// accepts them. A change to any other etcd setting requires a restart of the agent.
    /// </summary>
    public async Task ReloadCredentialsAsync(EtcdOptions reloaded, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(reloaded);
        _options.Tls?.Apply(reloaded.Tls);
        if (reloaded.User is { } user && _connection.Login.SetPendingUser(user))
        {
            var attempt = new EtcdAttempt(_connection.Endpoints.Current, _connection.Now + _connection.AttemptTimeout);
            await _connection.Login.TryPendingUserAsync(
                _connection.CreateLoginCalls(EtcdChannelKind.Bulk, attempt, cancellationToken)
            );
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _watch.DisposeAsync();
        _client.Dispose();
    }

    /// <summary>Returns this node's member key if it is attached to the current lease; otherwise null.</summary>
    private StoredKey? FindOwnMemberKey() =>
        _cache.Find(DcsKeys.GetMemberKeyName(_self)) is { } member && member.Lease == _lease.Current?.LeaseId
            ? member
            : null;

    /// <summary>
    /// Returns a usable lease, or null if the request for one fails. etcd is contacted only if there is no lease,
    /// <c>ttl</c> has changed, or etcd was restored.
    /// </summary>
    private async Task<EtcdLeaseState?> EnsureLeaseAsync(Instant deadline, CancellationToken cancellationToken)
    {
        if (
            _lease.Current is { } current
            && current.RequestedTtl == _connection.Timing.Ttl
            && current.Epoch == _connection.TermTracker.Epoch
        )
        {
            return current;
        }

        var reply = await _connection.RunAsync(
            EtcdChannelKind.Lease,
            EtcdRetryMode.Once,
            attempt => _lease.RenewOrGrantAsync(attempt, cancellationToken),
            deadline,
            cancellationToken
        );
        if (!reply.IsOk)
        {
            _client.RecordFailure(reply.Status);
        }

        return reply.Message;
    }

    private WriteOutcome UpdateCache(string name, EtcdWriteResult write)
    {
        if (write.Revision > 0)
        {
            _cache.ApplyWriteResult(name, write.Key, write.Revision);
        }

        return write.Outcome;
    }
}
