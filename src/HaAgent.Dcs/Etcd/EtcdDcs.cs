using System.Collections.Immutable;
using Etcdserverpb;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;
using HaAgent.Dcs.Records;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Etcd;

/// <summary>
/// The agent's DCS on etcd v3: a cache of the cluster's keys that a watch keeps current, one lease, and the leader
/// lock.
/// </summary>
/// <remarks>See docs/etcd.md and docs/adr/0016-etcd-over-grpc-net-client.md.</remarks>
public sealed class EtcdDcs : IDcs, INameLeases
{
    private readonly EtcdOptions _options;
    private readonly EtcdClient _client;
    private readonly EtcdConnection _connection;
    private readonly EtcdLease _lease;
    private readonly EtcdLeaderLock _leader;
    private readonly EtcdWatch _watch;
    private readonly KeyCache _cache;
    private readonly EtcdPicture _picture;
    private readonly DcsKeys _keys;
    private readonly NodeName _self;
    private readonly TimeProvider _clock;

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
        _picture = new EtcdPicture(_connection, _cache, _keys);
        _leader = new EtcdLeaderLock(_client, _lease, _picture, options, log);
        _watch = new EtcdWatch(_client, _picture, clock, log);
        _cache.Changed += change => Changed?.Invoke(change);
        _watch.Changed += change => Changed?.Invoke(change);
    }

    public event Action<DcsChange>? Changed;

    /// <summary>
    /// Raised with the lease ID before this process attaches its member key to that lease. Handlers must not block.
    /// </summary>
    public event Action<long>? WritingMemberKey;

    public DcsReading Latest => _watch.Latest;

    public IReadOnlyList<string> Notices => _client.Notices;

    /// <summary>The error message of the last failed call; empty if no call has failed.</summary>
    public string LastFailure => _client.LastFailure;

    /// <summary>The configuration error if etcd last rejected the user name or password; otherwise null.</summary>
    public ConfigurationException? LoginRefused => _connection.Login.Refused;

    /// <inheritdoc/>
    public bool IsNameUnclear
    {
        get => _leader.IsNameUnclear;
        set => _leader.IsNameUnclear = value;
    }

    /// <summary>The round-trip times of all etcd requests since startup.</summary>
    public DelayHistogram RoundTrips => _connection.RoundTrips.All;

    /// <summary>
    /// Creates the DCS and starts the watch. <see cref="Latest"/> is unavailable until etcd first responds.
    /// </summary>
    /// <param name="clock">Measures lease deadlines, so it must keep counting while the host is suspended.</param>
    public static EtcdDcs Start(
        EtcdOptions options,
        EtcdTiming timing,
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

    public async Task<DcsReading> ReadAsync(Instant notAfter, CancellationToken stop)
    {
        while (true)
        {
            var next = _watch.NextKnown;
            var latest = _watch.Latest;
            var timeLeft = notAfter - _connection.Now;
            if (latest is DcsReading.Answered || timeLeft <= TimeSpan.Zero)
            {
                return latest;
            }

            try
            {
                await next.WaitAsync(timeLeft, _clock, stop);
            }
            catch (TimeoutException)
            {
                return _watch.Latest;
            }
        }
    }

    public Task<DcsReading> ReadFreshAsync(Instant notAfter, CancellationToken stop) =>
        _client.ReadAsync(notAfter, stop);

    /// <summary>Checks whether the cluster has keys in etcd's v2 key space, which v3 clients cannot see.</summary>
    /// <param name="patience">The timeout for each step: listing the members, and querying them.</param>
    /// <remarks>
    /// All members are queried, not only the configured hosts, because only some members may serve the v2 API.
    /// </remarks>
    public async Task<OldKeys> AskOldKeysAsync(TimeSpan patience, CancellationToken stop)
    {
        var asked = _connection.Endpoints.Current;
        var reply = await _connection.RunAsync(
            EtcdPath.Bulk,
            EtcdEffort.UntilDeadline,
            attempt =>
            {
                asked = attempt.Endpoint;
                return _connection.CallAsync(
                    EtcdPath.Bulk,
                    EtcdMethods.MemberList,
                    new MemberListRequest(),
                    attempt,
                    stop
                );
            },
            _connection.Now + patience,
            stop
        );
        if (reply.Message is not { } list)
        {
            return new OldKeys.Unclear($"could not get the etcd member list: {reply.Status}");
        }

        var said = await OldKeySpace.AskAsync(
            _options,
            OldKeySpace.Addresses(list, asked.Address, isProxy: !_connection.Discovers),
            patience,
            _clock,
            stop
        );

        // The advertised client URLs may be unreachable from this host. Fall back to the configured endpoints if there
        // are enough of them to cover all members.
        var configured = _options.Endpoints.Distinct().Select(url => ImmutableArray.Create(url)).ToImmutableArray();
        if (said is not OldKeys.Unclear || !_connection.Discovers || configured.Length < list.Members.Count)
        {
            return said;
        }

        var fallback = await OldKeySpace.AskAsync(_options, configured, patience, _clock, stop);
        return fallback is OldKeys.Unclear ? said : fallback;
    }

    public void Inherit(IEnumerable<long> leases) => _leader.Inherit(leases);

    public async Task<LeaseTimeToLive?> ReadTimeToLiveAsync(long lease, Instant notAfter, CancellationToken stop)
    {
        var request = new LeaseTimeToLiveRequest { ID = lease };
        var reply = await _connection.RunAsync(
            EtcdPath.Bulk,
            EtcdEffort.UntilDeadline,
            attempt => _connection.CallAsync(EtcdPath.Bulk, EtcdMethods.LeaseTimeToLive, request, attempt, stop),
            notAfter,
            stop
        );
        return reply.Message is { } answer
            ? new LeaseTimeToLive(TimeSpan.FromSeconds(answer.TTL), answer.Header.RaftTerm)
            : null;
    }

    public Task<LeaseAnswer> AcquireAsync(Instant notAfter, CancellationToken stop) =>
        _leader.AcquireAsync(notAfter, stop);

    public Task<LeaseAnswer> TakeAsync(Instant notAfter, CancellationToken stop) => _leader.TakeAsync(notAfter, stop);

    public Task<LeaseAnswer> RenewAsync(bool mayCreate, Instant notAfter, CancellationToken stop) =>
        _leader.RenewAsync(mayCreate, notAfter, stop);

    public Task<LeaseAnswer> ReclaimAsync(DcsVersion over, Instant notAfter, CancellationToken stop) =>
        _leader.ReclaimAsync(over, notAfter, stop);

    public Task<WriteOutcome> ReleaseAsync(Instant notAfter, CancellationToken stop) =>
        _leader.ReleaseAsync(notAfter, stop);

    public async Task<WriteOutcome> WriteMemberAsync(string json, Instant notAfter, CancellationToken stop)
    {
        var name = DcsKeys.Member(_self);
        var lease = await LeaseAsync(notAfter, stop);

        // The member key may belong to another agent with the same name. Overwriting the key would erase that agent's
        // addresses.
        if (lease is null || IsNameUnclear)
        {
            return WriteOutcome.Unknown;
        }

        if (_cache.Find(name) is { } stored && stored.Value == json && stored.Lease == lease.Id)
        {
            return WriteOutcome.Written;
        }

        WritingMemberKey?.Invoke(lease.Id);
        using var own = _cache.BeginOwn(name, json);
        var write = await _client.TransactAsync(
            EtcdPath.Bulk,
            _keys.MemberPath(_self),
            EtcdTransactions.Set(_keys.MemberPath(_self), json, lease.Id),
            EtcdEffort.Once,
            key => key?.Value == json && key.Lease == lease.Id,
            notAfter,
            stop
        );
        if (write.Outcome == WriteOutcome.Refused)
        {
            // This write is refused only if the lease no longer exists. The next call gets a new lease.
            _lease.Forget(lease.Id);
        }

        return Noted(name, write);
    }

    public async Task<WriteOutcome> KeepSessionAsync(Instant notAfter, CancellationToken stop)
    {
        var reply = await _connection.RunAsync(
            EtcdPath.Lease,
            EtcdEffort.UntilDeadline,
            attempt => _lease.ProlongAsync(attempt, stop),
            notAfter,
            stop
        );
        if (!reply.IsOk)
        {
            _client.Fail(reply.Status);
        }

        return reply.IsOk ? WriteOutcome.Written : WriteOutcome.Unknown;
    }

    public async Task<WriteOutcome> CreateAsync(
        DcsRecord record,
        string value,
        Instant notAfter,
        CancellationToken stop
    )
    {
        var name = DcsKeys.NameOf(record);
        using var own = _cache.BeginOwn(name, value);
        var isClaim = record == DcsRecord.Initialize && value.Length == 0;
        var creating =
            isClaim && OwnMember() is { } member
                ? _client.ClaimAsync(_self, member, notAfter, stop)
                : _client.CreateKeyAsync(record, value, notAfter, stop);
        return Noted(name, await creating);
    }

    public async Task<WriteOutcome> WriteAsync(
        DcsRecord record,
        string value,
        DcsVersion? expected,
        Instant notAfter,
        CancellationToken stop
    )
    {
        using var own = _cache.BeginOwn(DcsKeys.NameOf(record), value);
        return Noted(DcsKeys.NameOf(record), await _client.WriteKeyAsync(record, value, expected, notAfter, stop));
    }

    public async Task<WriteOutcome> DeleteAsync(
        DcsRecord record,
        DcsVersion? expected,
        Instant notAfter,
        CancellationToken stop
    )
    {
        using var own = _cache.BeginOwn(DcsKeys.NameOf(record), value: null);
        return Noted(DcsKeys.NameOf(record), await _client.DeleteKeyAsync(record, expected, notAfter, stop));
    }

    public async Task<WriteOutcome> WriteWhileLeadingAsync(
        DcsRecord record,
        string? value,
        DcsVersion expected,
        Instant notAfter,
        CancellationToken stop
    )
    {
        if (_leader.Term is not { } term)
        {
            return WriteOutcome.Refused;
        }

        using var own = _cache.BeginOwn(DcsKeys.NameOf(record), value);
        return Noted(
            DcsKeys.NameOf(record),
            await _client.WriteKeyWhileLeadingAsync(_self, term, record, value, expected, notAfter, stop)
        );
    }

    public void Configure(TimeSpan ttl, TimeSpan loopWait, TimeSpan retryTimeout)
    {
        _connection.Timing = new EtcdTiming(ttl, loopWait, retryTimeout);
        _picture.JudgeAnew();
    }

    /// <summary>
    /// Switches to the user name and password of a reloaded configuration as soon as etcd accepts them. All other etcd
    /// settings need a restart.
    /// </summary>
    public async Task UseAsync(EtcdOptions reloaded, CancellationToken stop)
    {
        ArgumentNullException.ThrowIfNull(reloaded);
        if (reloaded.User is { } user && _connection.Login.Offer(user))
        {
            var attempt = new EtcdAttempt(_connection.Endpoints.Current, _connection.Now + _connection.TryTime);
            await _connection.Login.TryOfferedAsync(_connection.LoginAt(EtcdPath.Bulk, attempt, stop));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _watch.DisposeAsync();
        _client.Dispose();
    }

    /// <summary>Returns this node's member key if it is attached to the current lease; otherwise null.</summary>
    private StoredKey? OwnMember() =>
        _cache.Find(DcsKeys.Member(_self)) is { } member && member.Lease == _lease.Current?.Id ? member : null;

    /// <summary>
    /// Returns the current lease. Renews or replaces it first if there is none, <c>ttl</c> has changed, or etcd was
    /// restored. Returns null if that fails.
    /// </summary>
    private async Task<LeaseState?> LeaseAsync(Instant notAfter, CancellationToken stop)
    {
        if (
            _lease.Current is { } current
            && current.Asked == _connection.Timing.Ttl
            && current.Epoch == _connection.Guard.Epoch
        )
        {
            return current;
        }

        var reply = await _connection.RunAsync(
            EtcdPath.Lease,
            EtcdEffort.Once,
            attempt => _lease.ProlongAsync(attempt, stop),
            notAfter,
            stop
        );
        if (!reply.IsOk)
        {
            _client.Fail(reply.Status);
        }

        return reply.Message;
    }

    private WriteOutcome Noted(string name, EtcdWrite write)
    {
        if (write.Revision > 0)
        {
            _cache.Learn(name, write.Key, write.Revision);
        }

        return write.Outcome;
    }
}
