using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Tests.Loop;

/// <summary>
/// A fake DCS that never confirms a lease. It is either unavailable, or refuses the lease although its snapshot shows
/// this node as the leader.
/// </summary>
internal sealed class StoreThatConfirmsNothing(bool isSilent) : IDcs
{
    public DcsReading Latest =>
        isSilent
            ? new DcsReading.Silent(DcsFailure.TimedOut)
            : new DcsReading.Answered(Given.Primary().Build().Cluster!, Instant.Zero);

    public event Action<DcsChange>? Changed
    {
        add { }
        remove { }
    }

    /// <summary>The expected version of each write; null for an unconditional write.</summary>
    public List<DcsVersion?> WrittenOver { get; } = [];

    public IReadOnlyList<string> Notices => [];

    public Task<LeaseAnswer> RenewAsync(bool mayCreate, Instant notAfter, CancellationToken stop) =>
        Task.FromResult(
            isSilent ? LeaseAnswer.Unknown("no answer") : LeaseAnswer.NotHeld("the key is attached to another lease")
        );

    public Task<DcsReading> ReadAsync(Instant notAfter, CancellationToken stop) => Task.FromResult(Latest);

    public Task<DcsReading> ReadFreshAsync(Instant notAfter, CancellationToken stop) => Task.FromResult(Latest);

    public Task<LeaseAnswer> AcquireAsync(Instant notAfter, CancellationToken stop) =>
        RenewAsync(mayCreate: true, notAfter, stop);

    public Task<LeaseAnswer> TakeAsync(Instant notAfter, CancellationToken stop) =>
        RenewAsync(mayCreate: true, notAfter, stop);

    public Task<LeaseAnswer> ReclaimAsync(DcsVersion over, Instant notAfter, CancellationToken stop) =>
        RenewAsync(mayCreate: true, notAfter, stop);

    public Task<WriteOutcome> ReleaseAsync(Instant notAfter, CancellationToken stop) => Written();

    public Task<WriteOutcome> WriteMemberAsync(string json, Instant notAfter, CancellationToken stop) => Written();

    public Task<WriteOutcome> KeepSessionAsync(Instant notAfter, CancellationToken stop) => Written();

    public Task<WriteOutcome> CreateAsync(DcsRecord record, string value, Instant notAfter, CancellationToken stop) =>
        Written();

    public Task<WriteOutcome> WriteAsync(
        DcsRecord record,
        string value,
        DcsVersion? expected,
        Instant notAfter,
        CancellationToken stop
    )
    {
        WrittenOver.Add(expected);
        return Written();
    }

    public Task<WriteOutcome> DeleteAsync(
        DcsRecord record,
        DcsVersion? expected,
        Instant notAfter,
        CancellationToken stop
    ) => Written();

    public Task<WriteOutcome> WriteWhileLeadingAsync(
        DcsRecord record,
        string? value,
        DcsVersion expected,
        Instant notAfter,
        CancellationToken stop
    ) => Task.FromResult(isSilent ? WriteOutcome.Unknown : WriteOutcome.Refused);

    public void Configure(TimeSpan ttl, TimeSpan loopWait, TimeSpan retryTimeout) { }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private Task<WriteOutcome> Written() => Task.FromResult(isSilent ? WriteOutcome.Unknown : WriteOutcome.Written);
}

/// <summary>Fake members that refuse every connection.</summary>
internal sealed class NoPeers : IPeers
{
    public Task<ImmutableArray<PeerReading>> AskAsync(
        ImmutableArray<PeerAddress> peers,
        TimeSpan timeout,
        CancellationToken stop
    ) =>
        Task.FromResult(
            peers
                .Select(peer => new PeerReading(
                    peer.Name,
                    Instant.Zero,
                    new PeerAnswer.Unreachable(PeerSilence.Refused)
                ))
                .ToImmutableArray()
        );

    public Task<ImmutableArray<ConsentReading>> AskConsentAsync(
        ImmutableArray<PeerAddress> peers,
        string question,
        TimeSpan timeout,
        CancellationToken stop
    ) =>
        Task.FromResult(
            peers
                .Select(peer => new ConsentReading(peer.Name, PromisedFor: null, "connection refused"))
                .ToImmutableArray()
        );

    public void WarmUp(ImmutableArray<PeerAddress> peers) { }
}

/// <summary>A fake lease guard with an inherited deadline. It never fires.</summary>
internal sealed class GuardOfAPredecessor(Instant? deadline) : ILeaseGuard
{
    public event Action? Changed
    {
        add { }
        remove { }
    }

    public Instant? Predecessor => deadline;

    public GuardReading Latest => GuardReading.Watching;

    public bool TryArm(Instant deadline, Instant leaseEnd, long leaseId) => true;

    public bool TryDisarm(bool onlyIfNothingRuns) => true;

    public void Reset() { }
}

internal sealed class FixedSettings(HaSettings settings) : ISettingsSource
{
    public HaSettings Current => settings;

    public string DynamicJson => "{}";

    public void Accept(ConfigDocument document) { }

    public void ReloadLocal() { }
}
