using System.Collections.Immutable;
using HaAgent.Core.State.EarlyTakeover;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Ports;

namespace HaAgent.Shared.Nodes;

/// <summary>
/// A fake DCS that never confirms a lease. It is either unavailable, or refuses the lease although its snapshot shows
/// this node as the leader.
/// </summary>
internal sealed class RefusingDcs(bool isUnavailable) : IDcs
{
    public DcsReading Latest =>
        isUnavailable
            ? new DcsReading.Unavailable(DcsFailure.TimedOut)
            : new DcsReading.Available(Given.Primary().Build().Cluster!, Instant.Zero);

    public event Action<DcsChange>? Changed
    {
        add { }
        remove { }
    }

    /// <summary>The expected version of each write; null for an unconditional write.</summary>
    public List<DcsVersion?> ExpectedVersions { get; } = [];

    public LeaseTerms LeaseTerms => LeaseTerms.Exact;

    public Task<LeaseResult> RenewAsync(bool mayCreate, Instant deadline, CancellationToken cancellationToken) =>
        Task.FromResult(
            isUnavailable
                ? LeaseResult.Unknown("no answer")
                : LeaseResult.NotHeld("the key is attached to another lease")
        );

    public Task<DcsReading> ReadAsync(Instant deadline, CancellationToken cancellationToken) => Task.FromResult(Latest);

    public Task<DcsReading> ReadFreshAsync(Instant deadline, CancellationToken cancellationToken) =>
        Task.FromResult(Latest);

    public Task<LeaseResult> AcquireAsync(
        DcsVersion? syncVersion,
        Instant deadline,
        CancellationToken cancellationToken
    ) => RenewAsync(mayCreate: true, deadline, cancellationToken);

    public Task<LeaseResult> ForceAcquireAsync(Instant deadline, CancellationToken cancellationToken) =>
        RenewAsync(mayCreate: true, deadline, cancellationToken);

    public Task<LeaseResult> ReclaimAsync(DcsVersion expected, Instant deadline, CancellationToken cancellationToken) =>
        RenewAsync(mayCreate: true, deadline, cancellationToken);

    public Task<WriteOutcome> ReleaseAsync(Instant deadline, CancellationToken cancellationToken) => CompleteWrite();

    public Task<WriteOutcome> WriteMemberAsync(string json, Instant deadline, CancellationToken cancellationToken) =>
        CompleteWrite();

    public Task<WriteOutcome> RenewSessionAsync(Instant deadline, CancellationToken cancellationToken) =>
        CompleteWrite();

    public Task<WriteOutcome> CreateAsync(
        DcsRecord record,
        string value,
        Instant deadline,
        CancellationToken cancellationToken
    ) => CompleteWrite();

    public Task<WriteOutcome> WriteAsync(
        DcsRecord record,
        string? value,
        DcsVersion? expected,
        Instant deadline,
        CancellationToken cancellationToken
    )
    {
        ExpectedVersions.Add(expected);
        return CompleteWrite();
    }

    public Task<WriteOutcome> WriteIfLeaderAsync(
        DcsRecord record,
        string? value,
        DcsVersion expected,
        Instant deadline,
        CancellationToken cancellationToken
    ) => Task.FromResult(isUnavailable ? WriteOutcome.Unknown : WriteOutcome.Conflict);

    public void Configure(TimeSpan ttl, TimeSpan loopWait, TimeSpan retryTimeout) { }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private Task<WriteOutcome> CompleteWrite() =>
        Task.FromResult(isUnavailable ? WriteOutcome.Unknown : WriteOutcome.Written);
}

/// <summary>Fake members that refuse every connection.</summary>
internal sealed class UnreachablePeers : IPeers
{
    public Task<ImmutableArray<PeerReading>> PollAsync(
        ImmutableArray<PeerAddress> peers,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        Task.FromResult(
            peers
                .Select(peer => new PeerReading(
                    peer.Name,
                    Instant.Zero,
                    new PeerResponse.Unreachable(PeerFailure.Refused)
                ))
                .ToImmutableArray()
        );

    public Task<ImmutableArray<FailsafeResponse>> RequestFailsafeAsync(
        ImmutableArray<PeerAddress> peers,
        string body,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) =>
        Task.FromResult(
            peers
                .Select(peer => new FailsafeResponse(peer.Name, PromisedFor: null, "connection refused"))
                .ToImmutableArray()
        );

    public Task<ErrorMessage?> SendWalAsync(PeerAddress peer, string publicKey, WalChunk chunk, TimeSpan timeout) =>
        Task.FromResult<ErrorMessage?>("connection refused");

    public Task<HostReading> ProbeHostAsync(Member member, CancellationToken stopRepeating) =>
        Task.FromResult(new HostReading(HostResponse.Accepted, StartedAt: default));

    public void WarmUp(ImmutableArray<PeerAddress> peers) { }
}

/// <summary>A fake lease guard with an inherited deadline. It never fires.</summary>
internal sealed class InheritedDeadlineGuard(Instant? deadline) : ILeaseGuard
{
    public event Action? Changed
    {
        add { }
        remove { }
    }

    public Instant? InheritedDeadline => deadline;

    public GuardReading Latest => GuardReading.Watching;

    public bool TryArm(Instant deadline, Instant leaseEnd, LeaseId leaseId) => true;

    public bool TryDisarm(bool requireNoServerProcesses) => true;

    public void Reset() { }
}

internal sealed class FixedSettings(HaSettings settings) : ISettingsSource
{
    public HaSettings Current => settings;

    public string DynamicJson => "{}";

    public void Accept(ConfigDocument document) { }

    public void ReloadLocal() { }
}
