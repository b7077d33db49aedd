using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Shared.Nodes;

internal enum NetworkState
{
    Healthy,

    /// <summary>Requests take effect, but their responses are lost.</summary>
    ResponsesAreLost,

    /// <summary>Requests do not reach the DCS.</summary>
    CutOff,
}

/// <summary>
/// A fake DCS for a single node, with leases that expire in virtual time. After a change of <c>ttl</c>, the next
/// renewal grants a new lease.
/// </summary>
internal sealed class VirtualDcs(NodeName self, VirtualClock time) : IDcs
{
    private readonly SortedDictionary<string, (Member Member, long Lease)> _members = new(StringComparer.Ordinal);
    private readonly Dictionary<long, Instant> _leaseExpiries = [];
    private long _revision = 1;
    private TimeSpan _ttl;
    private (long Id, TimeSpan Ttl)? _ownLease;
    private (NodeName Holder, long Lease)? _leaderKey;

    public event Action<DcsChange>? Changed;

    public NetworkState NetworkState { get; set; }

    public bool DeniesWrites { get; set; }

    public TimeSpan OneWayLatency { get; set; } = TimeSpan.FromMilliseconds(2);

    public ConfigDocument? Config { get; private set; }

    /// <summary>The system identifier in <c>/initialize</c>.</summary>
    public string SystemIdentifier { get; set; } = Given.SystemId;

    /// <summary>When the lease of the leader key expires.</summary>
    public Instant LockExpiresAt => _leaderKey is { } key ? _leaseExpiries[key.Lease] : Instant.Zero;

    /// <summary>Until when the DCS guarantees the lease of the leader key.</summary>
    public Instant LockGuaranteedUntil { get; private set; }

    /// <summary>How often the node has acquired or renewed the leader lock.</summary>
    public int LockRequestCount { get; private set; }

    /// <summary>The TTL of the leader key's lease.</summary>
    public TimeSpan LockTtl { get; private set; }

    /// <summary>The content of <c>/failsafe</c>.</summary>
    public ImmutableSortedDictionary<string, string>? Failsafe { get; private set; }

    /// <summary>The member record that the node last wrote.</summary>
    public JsonObject? OwnMemberRecord { get; private set; }

    public LeaseTerms LeaseTerms { get; set; } = LeaseTerms.Exact;

    public DcsReading Latest =>
        NetworkState == NetworkState.CutOff
            ? new DcsReading.Unavailable(DcsFailure.TimedOut)
            : new DcsReading.Available(BuildSnapshot(), time.Now);

    public void Configure(TimeSpan ttl, TimeSpan loopWait, TimeSpan retryTimeout) => _ttl = ttl;

    /// <summary>Writes the dynamic configuration as an operator does.</summary>
    public void WriteConfig(string config)
    {
        Config = new(config, new(++_revision));
        Changed?.Invoke(DcsChange.Config);
    }

    /// <summary>Adds the member key of another node. The key does not expire.</summary>
    public void AddMember(Member member)
    {
        _members[member.Name.Value] = (member with { KeyVersion = new(++_revision) }, 0);
        Changed?.Invoke(DcsChange.Members);
    }

    public void RemoveMember(NodeName name)
    {
        _members.Remove(name.Value);
        Changed?.Invoke(DcsChange.Members);
    }

    /// <summary>Gives the leader lock to the named node, with a lease that does not expire.</summary>
    public void SetLeader(NodeName other)
    {
        _leaseExpiries[++_revision] = Instant.Never;
        _leaderKey = (other, _revision);
        Changed?.Invoke(DcsChange.Leader);
    }

    public Task<LeaseResult> RenewAsync(bool mayCreate, Instant deadline, CancellationToken cancellationToken) =>
        SendLeaseRequestAsync(
            () => GetLockHolder() == self ? AttachLeaderKey() : LeaseResult.NotHeld("not held by this node"),
            deadline,
            LeaseResult.Unknown("no answer")
        );

    public Task<LeaseResult> AcquireAsync(
        DcsVersion? syncVersion,
        Instant deadline,
        CancellationToken cancellationToken
    ) =>
        SendLeaseRequestAsync(
            () => GetLockHolder().IsNone ? AttachLeaderKey() : LeaseResult.NotHeld("held by another"),
            deadline,
            LeaseResult.Unknown("no answer")
        );

    public Task<LeaseResult> ForceAcquireAsync(Instant deadline, CancellationToken cancellationToken) =>
        SendLeaseRequestAsync(AttachLeaderKey, deadline, LeaseResult.Unknown("no answer"));

    public Task<LeaseResult> ReclaimAsync(DcsVersion expected, Instant deadline, CancellationToken cancellationToken) =>
        SendLeaseRequestAsync(
            () =>
                (BuildSnapshot().Leader?.Version ?? DcsVersion.Absent) == expected
                    ? AttachLeaderKey()
                    : LeaseResult.NotHeld("it changed"),
            deadline,
            LeaseResult.Unknown("no answer")
        );

    public Task<WriteOutcome> ReleaseAsync(Instant deadline, CancellationToken cancellationToken) =>
        WriteAsync(() => _leaderKey = null, deadline);

    public Task<WriteOutcome> WriteMemberAsync(string json, Instant deadline, CancellationToken cancellationToken) =>
        WriteAsync(
            () =>
            {
                OwnMemberRecord = JsonNode.Parse(json)!.AsObject();
                var member = Given.CreateMember(
                    self.Value,
                    WireFormat.ParseRole((string?)OwnMemberRecord["role"])!.Value
                ) with
                {
                    RunsHaAgent = true,
                };
                _members[self.Value] = (member, Lease().Id);
            },
            deadline
        );

    public Task<WriteOutcome> RenewSessionAsync(Instant deadline, CancellationToken cancellationToken) =>
        WriteAsync(() => Lease(), deadline);

    public Task<DcsReading> ReadAsync(Instant deadline, CancellationToken cancellationToken) => Task.FromResult(Latest);

    public Task<DcsReading> ReadFreshAsync(Instant deadline, CancellationToken cancellationToken) =>
        Task.FromResult(Latest);

    public Task<WriteOutcome> CreateAsync(
        DcsRecord record,
        string value,
        Instant deadline,
        CancellationToken cancellationToken
    ) => WriteAsync(() => { }, deadline);

    public Task<WriteOutcome> WriteAsync(
        DcsRecord record,
        string? value,
        DcsVersion? expected,
        Instant deadline,
        CancellationToken cancellationToken
    ) => WriteAsync(() => { }, deadline);

    public Task<WriteOutcome> WriteIfLeaderAsync(
        DcsRecord record,
        string? value,
        DcsVersion expected,
        Instant deadline,
        CancellationToken cancellationToken
    ) =>
        WriteAsync(
            () =>
            {
                if (record == DcsRecord.Failsafe)
                {
                    Failsafe = JsonNode
                        .Parse(value!)!
                        .AsObject()
                        .ToImmutableSortedDictionary(
                            member => member.Key,
                            member => (string)member.Value!,
                            StringComparer.Ordinal
                        );
                }
            },
            deadline
        );

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private NodeName GetLockHolder() =>
        _leaderKey is { } key && _leaseExpiries[key.Lease] > time.Now ? key.Holder : NodeName.None;

    /// <summary>Renews the node's lease, or grants a new one if it has expired or <c>ttl</c> has changed.</summary>
    private (long Id, TimeSpan Ttl) Lease()
    {
        if (_ownLease is not { } lease || lease.Ttl != _ttl || _leaseExpiries[lease.Id] <= time.Now)
        {
            lease = (++_revision, _ttl);
            _ownLease = lease;
        }

        _leaseExpiries[lease.Id] = time.Now + LeaseTerms.GetExpiry(lease.Ttl);
        return lease;
    }

    private LeaseResult AttachLeaderKey()
    {
        var lease = Lease();
        _leaderKey = (self, lease.Id);
        LockTtl = lease.Ttl;
        LockGuaranteedUntil = time.Now + LeaseTerms.GetGuarantee(lease.Ttl);
        LockRequestCount++;
        return new(LeaseOutcome.Held, time.Now, LeaseTerms.GetGuarantee(lease.Ttl), "")
        {
            LeaseId = LeaseId.FromNumber(lease.Id),
        };
    }

    private async Task<LeaseResult> SendLeaseRequestAsync(
        Func<LeaseResult> effect,
        Instant deadline,
        LeaseResult lostResult
    )
    {
        var sent = time.Now;
        return await SendAsync(() => effect() with { SentAt = sent }, deadline, lostResult);
    }

    private Task<WriteOutcome> WriteAsync(Action effect, Instant deadline) =>
        SendAsync(
            () =>
            {
                if (DeniesWrites)
                {
                    return WriteOutcome.Denied;
                }

                effect();
                return WriteOutcome.Written;
            },
            deadline,
            WriteOutcome.Unknown
        );

    private async Task<T> SendAsync<T>(Func<T> effect, Instant deadline, T lostResult)
    {
        if (deadline <= time.Now)
        {
            return lostResult; // the real client sends nothing after the deadline
        }

        var network = NetworkState;
        await Task.Delay(OneWayLatency, time);
        var result = network == NetworkState.CutOff ? lostResult : effect();
        if (network == NetworkState.Healthy)
        {
            Changed?.Invoke(DcsChange.Leader);
            await Task.Delay(OneWayLatency, time);
            return result;
        }

        await Task.Delay(deadline - time.Now, time);
        return lostResult;
    }

    private ClusterState BuildSnapshot() =>
        new()
        {
            Initialize = SystemIdentifier,
            Config = Config,
            History = [],
            Failsafe = Failsafe,
            Leader = GetLockHolder() is { IsNone: false } holder
                ? new(
                    holder,
                    new(_leaderKey!.Value.Lease),
                    LeaseId.FromNumber(_leaderKey.Value.Lease),
                    new(_leaderKey.Value.Lease)
                )
                : null,
            Members =
            [
                .. _members
                    .Values.Where(m => m.Lease == 0 || _leaseExpiries[m.Lease] > time.Now)
                    .Select(m => m.Member with { LeaseId = LeaseId.FromNumber(m.Lease) }),
            ],
        };
}
