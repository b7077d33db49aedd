using HaAgent.Dcs.Records;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Simulation.Etcd;

namespace HaAgent.Simulation.Agents;

/// <summary>
/// Wraps the real DCS client. Invokes a callback whenever the client reports a write or a lease request as refused.
/// </summary>
/// <param name="inner">The real client, which this object disposes.</param>
/// <param name="self">The name of the local member.</param>
/// <param name="onRefused">
/// Receives the key name, whether the write was a delete, and the call that was refused.
/// </param>
internal sealed class ObservedDcs(IDcs inner, NodeName self, Action<string, bool, TrackedDcsCall> onRefused) : IDcs
{
    public DcsReading Latest => inner.Latest;

    public LeaseTerms LeaseTerms => inner.LeaseTerms;

    public IDcsTakeover? EarlyTakeover => inner.EarlyTakeover;

    public event Action<DcsChange>? Changed
    {
        add => inner.Changed += value;
        remove => inner.Changed -= value;
    }

    public Task<DcsReading> ReadAsync(Instant deadline, CancellationToken cancellationToken) =>
        inner.ReadAsync(deadline, cancellationToken);

    public Task<DcsReading> ReadFreshAsync(Instant deadline, CancellationToken cancellationToken) =>
        inner.ReadFreshAsync(deadline, cancellationToken);

    public Task<LeaseResult> AcquireAsync(
        DcsVersion? syncVersion,
        Instant deadline,
        CancellationToken cancellationToken
    ) => ObserveLeaseRequestAsync(() => inner.AcquireAsync(syncVersion, deadline, cancellationToken));

    public Task<LeaseResult> ForceAcquireAsync(Instant deadline, CancellationToken cancellationToken) =>
        ObserveLeaseRequestAsync(() => inner.ForceAcquireAsync(deadline, cancellationToken));

    public Task<LeaseResult> RenewAsync(bool mayCreate, Instant deadline, CancellationToken cancellationToken) =>
        ObserveLeaseRequestAsync(() => inner.RenewAsync(mayCreate, deadline, cancellationToken));

    public Task<LeaseResult> ReclaimAsync(DcsVersion expected, Instant deadline, CancellationToken cancellationToken) =>
        ObserveLeaseRequestAsync(() => inner.ReclaimAsync(expected, deadline, cancellationToken));

    public Task<WriteOutcome> ReleaseAsync(Instant deadline, CancellationToken cancellationToken) =>
        WriteAsync(DcsKeys.Leader, isDelete: true, () => inner.ReleaseAsync(deadline, cancellationToken));

    public Task<WriteOutcome> WriteMemberAsync(string json, Instant deadline, CancellationToken cancellationToken) =>
        WriteAsync(DcsKeys.GetMemberKeyName(self), isDelete: false, () =>
            inner.WriteMemberAsync(json, deadline, cancellationToken)
        );

    public Task<WriteOutcome> RenewSessionAsync(Instant deadline, CancellationToken cancellationToken) =>
        inner.RenewSessionAsync(deadline, cancellationToken);

    public Task<WriteOutcome> CreateAsync(
        DcsRecord record,
        string value,
        Instant deadline,
        CancellationToken cancellationToken
    ) =>
        WriteAsync(DcsKeys.GetName(record), isDelete: false, () =>
            inner.CreateAsync(record, value, deadline, cancellationToken)
        );

    public Task<WriteOutcome> WriteAsync(
        DcsRecord record,
        string? value,
        DcsVersion? expected,
        Instant deadline,
        CancellationToken cancellationToken
    ) =>
        WriteAsync(DcsKeys.GetName(record), value is null, () =>
            inner.WriteAsync(record, value, expected, deadline, cancellationToken)
        );

    public Task<WriteOutcome> WriteIfLeaderAsync(
        DcsRecord record,
        string? value,
        DcsVersion expected,
        Instant deadline,
        CancellationToken cancellationToken
    ) =>
        WriteAsync(DcsKeys.GetName(record), value is null, () =>
            inner.WriteIfLeaderAsync(record, value, expected, deadline, cancellationToken)
        );

    public void Configure(TimeSpan ttl, TimeSpan loopWait, TimeSpan retryTimeout) =>
        inner.Configure(ttl, loopWait, retryTimeout);

    public ValueTask DisposeAsync() => inner.DisposeAsync();

    private async Task<WriteOutcome> WriteAsync(string key, bool isDelete, Func<Task<WriteOutcome>> write)
    {
        var call = TrackedDcsCall.Begin();
        var outcome = await write();
        if (outcome == WriteOutcome.Conflict)
        {
            onRefused(key, isDelete, call);
        }

        return outcome;
    }

    private async Task<LeaseResult> ObserveLeaseRequestAsync(Func<Task<LeaseResult>> request)
    {
        var call = TrackedDcsCall.Begin();
        var response = await request();
        if (response.Outcome == LeaseOutcome.NotHeld)
        {
            onRefused(DcsKeys.Leader, false, call);
        }

        return response;
    }
}
