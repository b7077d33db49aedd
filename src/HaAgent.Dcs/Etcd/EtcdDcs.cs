using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Contracts;
using HaAgent.Dcs.Etcd.Caching;
using HaAgent.Dcs.Etcd.Client;
using HaAgent.Dcs.Etcd.Endpoints;
using HaAgent.Dcs.Etcd.Locking;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Etcd.V2;
using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Records;
using HaAgent.Dcs.Transport;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Etcd;

/// <summary>
/// Implements the agent's DCS on etcd v3. It manages one lease, the leader lock, and a cache of the cluster's keys. A
/// watch keeps the cache current.
/// </summary>
/// <remarks>See docs/configure/etcd.md and docs/develop/adr/0016-etcd-over-grpc-net-client.md.</remarks>
internal sealed class EtcdDcs : CachingDcs, IAgentDcs, IDcsTakeover
{
    private readonly EtcdOptions _options;
    private readonly EtcdClient _client;
    private readonly EtcdConnection _connection;
    private readonly EtcdLease _lease;
    private readonly EtcdLeaderLock _leaderLock;
    private readonly LeaderLeaseObserver _leaderLease;
    private readonly HedgedRefresh _hedgedRefresh;
    private readonly HostsFileUpdater _hostsFile;
    private readonly EtcdMemberRefresher _members;
    private readonly EtcdWatch _watch;
    private readonly DcsKeys _keys;
    private readonly NodeName _self;

    /// <summary>Starts the watch on a connection, which this instance then owns.</summary>
    /// <remarks><see cref="CachingDcs.Latest"/> is unavailable until etcd first responds.</remarks>
    public EtcdDcs(EtcdOptions options, EtcdConnection connection)
        : base(connection, new KeyCache(options.Self))
    {
        _options = options;
        _keys = options.Keys;
        _self = options.Self;
        _connection = connection;
        _client = new EtcdClient(options, connection);
        _lease = new EtcdLease(connection);
        var refresher = new KeyCacheRefresher(connection, Cache, _keys);
        _leaderLock = new EtcdLeaderLock(connection, _client, _lease, refresher, options, Ownership);
        _leaderLease = new LeaderLeaseObserver(_connection);
        _hedgedRefresh = new HedgedRefresh(connection, refresher);
        _hostsFile = new HostsFileUpdater(connection, Cache) { File = options.IsAgent ? options.HostsFile : null };
        _members = new EtcdMemberRefresher(connection, _hostsFile);
        _watch = new EtcdWatch(connection, refresher, _members);

        // In Patroni, a section with this name selects the v2 API.
        JoinCheck = options.SectionName == "etcd" ? new EtcdV2Check(this, options, connection.Log) : null;
        StartWatch(_watch.RunAsync, WatchSupervisor.MinBackoff);
    }

    public event Action<LeaseId>? WritingMemberKey;

    public string Name => EtcdBackend.ProductName;

    public LeaseTerms LeaseTerms => LeaseTerms.Exact;

    public IDcsTakeover EarlyTakeover => this;

    public IJoinCheck? JoinCheck { get; }

    public string LastFailure => _connection.LastFailure;

    public ConfigurationException? ConfigurationError => _connection.Login.Error ?? _connection.ProxyError;

    protected override ILeaderLock LeaderLock => _leaderLock;

    protected override DcsFailure WatchFailure => _watch.LastFailure;

    public Task<DcsReading> ReadFreshAsync(Instant deadline, CancellationToken cancellationToken) =>
        _client.ReadAsync(new(deadline, cancellationToken));

    public async Task<string?> FindAccessProblemAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        var probe = EtcdRequests.ProbePermissions(_keys, _self);
        var reply = await _connection.SendAsync(
            EtcdMethods.Txn,
            probe,
            new(_connection.Now + timeout, cancellationToken)
        );
        return reply.IsOk
            ? null
            : ConfigurationError?.Message
                ?? $"{_options.SectionName}: the cluster's keys are not accessible: {reply.Status}";
    }

    /// <inheritdoc cref="V2KeyCheck.RunAsync"/>
    public Task<V2KeysResult> CheckV2KeysAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        V2KeyCheck.RunAsync(_options, _connection, timeout, cancellationToken);

    public Task<bool> IsBeingRenewedAsync(LeaseId lease, Instant deadline, CancellationToken cancellationToken) =>
        _leaderLease.IsBeingRenewedAsync(lease, new(deadline, cancellationToken));

    public Task<bool> RefreshAsync(Instant deadline, CancellationToken cancellationToken) =>
        _hedgedRefresh.RunAsync(new(deadline, cancellationToken));

    public Task<LeaseResult> TakeOverAsync(ClusterState basis, Instant deadline, CancellationToken cancellationToken) =>
        _leaderLock.TakeOverAsync(basis, new(deadline, cancellationToken));

    public async Task<WriteOutcome> WriteMemberAsync(string json, Instant deadline, CancellationToken cancellationToken)
    {
        var name = DcsKeys.GetMemberKeyName(_self);
        var lease = await EnsureLeaseAsync(new(deadline, cancellationToken));

        // While the check for a duplicate member name is incomplete, the member key may belong to another agent with
        // the same name. Overwriting the key would erase that agent's connection and REST API URLs.
        if (lease is null || IsNameUnverified)
        {
            return WriteOutcome.Unknown;
        }

        if (Cache.Find(name) is { } stored && stored.Value == json && stored.Lease == lease.LeaseId)
        {
            return WriteOutcome.Written;
        }

        WritingMemberKey?.Invoke(lease.LeaseId);
        using var ownWrite = Cache.BeginOwnWrite(name, json);
        var write = await _client.TransactAsync(
            EtcdChannelKind.Bulk,
            _keys.GetMemberPath(_self),
            EtcdRequests.Write(_keys.GetMemberPath(_self), json, lease: lease.Id),
            EtcdRetryMode.Once,
            key => key?.Value == json && key.Lease == lease.LeaseId,
            new(deadline, cancellationToken)
        );
        if (write.Outcome == WriteOutcome.Conflict)
        {
            // This write is unconditional, so a conflict means that the lease no longer exists. The next call gets a
            // new lease.
            _lease.Forget(lease.Id);
        }

        // A replica rewrites its key soon after a leader change, which can be a whole loop_wait before its renewal.
        var outcome = UpdateCache(name, write);
        if (outcome == WriteOutcome.Written && _leaderLease.Find(Cache.State.Leader) is null)
        {
            await ObserveLeaderLeaseAsync(new(deadline, cancellationToken));
        }

        return outcome;
    }

    public async Task<WriteOutcome> RenewSessionAsync(Instant deadline, CancellationToken cancellationToken)
    {
        var reply = await RenewLeaseAsync(EtcdRetryMode.UntilDeadline, new(deadline, cancellationToken));
        if (!reply.IsOk)
        {
            return WriteOutcome.Unknown;
        }

        await ObserveLeaderLeaseAsync(new(deadline, cancellationToken));
        return WriteOutcome.Written;
    }

    public override async Task<WriteOutcome> CreateAsync(
        DcsRecord record,
        string value,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        var name = DcsKeys.GetName(record);
        using var ownWrite = Cache.BeginOwnWrite(name, value);
        var isBootstrapClaim = record == DcsRecord.Initialize && value.Length == 0;
        var creating =
            isBootstrapClaim && FindOwnMemberKey() is { } member
                ? _client.ClaimBootstrapAsync(member, new(deadline, cancellationToken))
                : _client.CreateKeyAsync(record, value, new(deadline, cancellationToken));
        return UpdateCache(name, await creating);
    }

    public override Task<WriteOutcome> WriteAsync(
        DcsRecord record,
        string? value,
        DcsVersion? expected,
        Instant deadline,
        CancellationToken cancellationToken
    ) => WriteKeyAsync(record, value, expected, new(deadline, cancellationToken));

    public Task<WriteOutcome> WriteIfLeaderAsync(
        DcsRecord record,
        string? value,
        DcsVersion expected,
        Instant deadline,
        CancellationToken cancellationToken
    ) =>
        _leaderLock.Tenure is { } tenure
            ? WriteKeyAsync(record, value, expected, new(deadline, cancellationToken), tenure)
            : Task.FromResult(WriteOutcome.Conflict);

    public override void Configure(TimeSpan ttl, TimeSpan loopWait, TimeSpan retryTimeout)
    {
        _connection.Freshness.Timing = new CacheTiming(ttl, loopWait, retryTimeout);
        _connection.Freshness.Signal(); // The new settings may make a read due.
    }

    public Task ReloadAsync(IDcsBackend reloaded, CancellationToken cancellationToken) =>
        reloaded is EtcdBackend etcd ? ReloadOptionsAsync(etcd.Options, cancellationToken) : Task.CompletedTask;

    /// <summary>
    /// Switches to the addresses and certificates of a reloaded configuration, and to its user name and password as
    /// soon as etcd accepts them. Also refreshes the member list. A change to any other etcd setting requires a restart
    /// of the agent.
    /// </summary>
    public async Task ReloadOptionsAsync(EtcdOptions reloaded, CancellationToken cancellationToken)
    {
        _options.Tls?.Apply(reloaded.Tls);
        if (
            reloaded.Endpoints[0].Scheme != _options.Endpoints[0].Scheme
            || reloaded.DiscoverMembers != _options.DiscoverMembers
        )
        {
            _connection.Notices.Add(
                "The new etcd addresses need a restart of the agent, because the protocol or the discovery has changed"
            );
        }
        else if (reloaded.Endpoints[0].Scheme != EtcdOptions.SrvScheme)
        {
            _connection.Endpoints.UpdateFromConfiguration(reloaded.Endpoints, reloaded.DiscoverMembers);
            _hostsFile.File = _options.IsAgent ? reloaded.HostsFile : null;
        }

        _members.RequestRefresh();
        if (reloaded.User is { } user && _connection.Login.SetPendingUser(user))
        {
            var attempt = _connection.CreateAttempt(_connection.Endpoints.Current, cancellationToken);
            await _connection.Login.TryPendingUserAsync(_connection.CreateLoginCalls(attempt));
        }
    }

    protected override DcsReading.Available CreateReading(ClusterState state, Instant asOf) =>
        new(state, asOf) { VanishedLease = _leaderLease.Find(state.VanishedLock?.Key) };

    private Task ObserveLeaderLeaseAsync(DcsCall call) =>
        Cache.State.Leader is { LeaseId.IsNone: false } leader && leader.Name != _self
            ? _leaderLease.ObserveAsync(leader.LeaseId, call)
            : Task.CompletedTask;

    /// <summary>Returns this node's member key if it is attached to the current lease; otherwise null.</summary>
    private StoredKey? FindOwnMemberKey() =>
        Cache.Find(DcsKeys.GetMemberKeyName(_self)) is { } member && member.Lease == _lease.Current?.LeaseId
            ? member
            : null;

    /// <summary>
    /// Returns a usable lease, or null if the request for one fails. etcd is contacted only if there is no lease,
    /// <c>ttl</c> has changed, or etcd was restored.
    /// </summary>
    private async Task<EtcdLeaseState?> EnsureLeaseAsync(DcsCall call)
    {
        if (
            _lease.Current is { } current
            && current.RequestedTtl == _connection.Timing.Ttl
            && current.Epoch == _connection.TermTracker.Epoch
        )
        {
            return current;
        }

        return (await RenewLeaseAsync(EtcdRetryMode.Once, call)).Message;
    }

    private Task<GrpcReply<EtcdLeaseState>> RenewLeaseAsync(EtcdRetryMode retryMode, DcsCall call) =>
        _connection.RunAsync(EtcdChannelKind.Lease, retryMode, _lease.RenewOrGrantAsync, call);

    private async Task<WriteOutcome> WriteKeyAsync(
        DcsRecord record,
        string? value,
        DcsVersion? expected,
        DcsCall call,
        LeaderTenure? tenure = null
    )
    {
        using var ownWrite = Cache.BeginOwnWrite(DcsKeys.GetName(record), value);
        var write = await _client.WriteKeyAsync(record, value, expected, call, tenure);

        // The leader must not act on a write to a restored etcd before it has seen the rollback.
        var isRollbackUnseen = tenure is not null && Cache.State.Epoch != _connection.TermTracker.Epoch;
        return isRollbackUnseen ? WriteOutcome.Unknown : UpdateCache(DcsKeys.GetName(record), write);
    }

    private WriteOutcome UpdateCache(string name, EtcdWriteResult write)
    {
        if (write.Revision > 0)
        {
            Cache.ApplyWriteResult(name, write.Key, write.Revision);
        }

        return write.Outcome;
    }
}
