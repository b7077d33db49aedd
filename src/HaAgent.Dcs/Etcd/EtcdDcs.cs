using System.Collections.Immutable;
using Etcdserverpb;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;
using HaAgent.Dcs.Records;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Etcd;

/// <summary>etcd v3 as the store.</summary>
/// <remarks>
/// docs/adr/0016 says which part of the connection is ours and which is a library's. The spec of the DCS layout, sections 1 to 4, defines the
/// rest.
/// </remarks>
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
        _client = new(options, connection);
        _cache = new(_self);
        _lease = new(_connection, log);
        _picture = new(_connection, _cache, _keys);
        _leader = new(_client, _lease, _picture, _cache, _keys, _self, log);
        _watch = new(_client, _picture, _cache, _keys, clock, log);
        _cache.Changed += change => Changed?.Invoke(change);
        _watch.Changed += change => Changed?.Invoke(change);
    }

    public event Action<DcsChange>? Changed;

    /// <summary>Raised with the lease's id before this process attaches its member key to it. Must not block.</summary>
    public event Action<long>? WritingMemberKey;

    public DcsReading Latest => _watch.Latest;

    public IReadOnlyList<string> Notices => _client.Notices;

    /// <summary>What the last failed call was told, for the operator; empty if nothing failed yet.</summary>
    public string LastFailure => _client.LastFailure;

    /// <summary>The mistake in the settings, when etcd's last answer was that it does not accept our user or password; else null.</summary>
    public ConfigurationException? LoginRefused => _connection.Login.Refused;

    /// <summary>Set while another agent may have the same name as this one: a leader key with the name may belong to that agent.</summary>
    public bool IsNameUnclear
    {
        get => _leader.IsNameUnclear;
        set => _leader.IsNameUnclear = value;
    }

    /// <summary>How long etcd took to answer single requests since the start.</summary>
    public DelayHistogram RoundTrips => _connection.RoundTrips.All;

    /// <summary>Starts watching at once; the first picture comes when etcd answers.</summary>
    /// <param name="clock">Suspend-aware: deadlines of leases are counted by it.</param>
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

    /// <summary>Whether this cluster has keys that only etcd's old v2 protocol shows.</summary>
    /// <remarks>The configured hosts may be only some of the members, and a member that does not serve the protocol does not know.</remarks>
    /// <param name="patience">For each of two questions: which members there are, and whether they have such keys.</param>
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
            return new OldKeys.Unclear($"etcd does not say who its members are: {reply.Status}");
        }

        var said = await OldKeySpace.AskAsync(
            _options,
            OldKeySpace.Addresses(list, asked.Address, isProxy: !_connection.Discovers),
            patience,
            _clock,
            stop
        );

        // Members may publish addresses that cannot be reached from here. The configured addresses can be reached, and they may name all members.
        return
            said is OldKeys.Unclear
            && _connection.Discovers
            && _options.Endpoints.Distinct().Count() >= list.Members.Count
            && await OldKeySpace.AskAsync(
                _options,
                [.. _options.Endpoints.Distinct().Select(url => ImmutableArray.Create(url))],
                patience,
                _clock,
                stop
            )
                is not OldKeys.Unclear
                    and var clear
            ? clear
            : said;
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
        return reply.Message is { } answer ? new(TimeSpan.FromSeconds(answer.TTL), answer.Header.RaftTerm) : null;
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

        // The record of another agent says where that agent answers. If we overwrote it, nobody could find that agent any more.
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
            // Only a lease that does not exist can refuse this write; the next call gets a new one.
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
        _connection.Timing = new(ttl, loopWait, retryTimeout);
        _picture.JudgeAnew();
    }

    /// <summary>Uses user and password of a reloaded configuration as soon as etcd accepts them. All other changes need a restart.</summary>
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

    /// <summary>The own member key, if it is bound to our lease.</summary>
    private StoredKey? OwnMember() =>
        _cache.Find(DcsKeys.Member(_self)) is { } member && member.Lease == _lease.Current?.Id ? member : null;

    /// <summary>The own lease, granted if there is none or its length has changed.</summary>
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
