using System.Globalization;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Consul.Client;
using HaAgent.Dcs.Consul.Keys;
using HaAgent.Dcs.Records;
using HaAgent.Dcs.Transport;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Consul.Locking;

/// <summary>
/// Implements the leader lock as a Consul key that is locked by this process's session. Calls must not overlap.
/// </summary>
/// <remarks>
/// Each operation checks a listing of the keys, and then sends a transaction that requires the versions of the leader
/// key and of the <see cref="RenewalRecord"/> in that listing. The transaction rewrites the record, so an outdated
/// listing or a delayed request changes nothing. An operation is refused only on the basis of a consistent read. See
/// "Consul" in docs/safety/argument.md.
/// </remarks>
internal sealed class ConsulLeaderLock(
    ConsulConnection connection,
    ConsulKeyStore keys,
    ConsulSession session,
    MemberNameOwnership ownership
)
{
    private static readonly LeaseResult Free = LeaseResult.NotHeld("the leader key does not exist") with
    {
        IsFree = true,
    };

    /// <summary>The keys that show whether another member, which may run Patroni, has been the leader.</summary>
    private static readonly string[] LeaderRecords = [DcsKeys.Status, DcsKeys.Failsafe];

    private readonly NodeName _self = connection.Client.Options.Self;

    /// <summary>The sessions that the current acquisition has used. A change of <c>ttl</c> adds one.</summary>
    private readonly HashSet<LeaseId> _attemptedSessions = [];
    private volatile StoredKey? _heldKey;

    /// <summary>Returns why the lock cannot be taken with these keys and this session, or null if it can.</summary>
    private delegate LeaseResult? Precondition(ConsulListing listing, LeaseId sessionId);

    /// <summary>The leader key as last confirmed; null if this process is not known to hold the lock.</summary>
    public StoredKey? HeldKey => _heldKey;

    public Task<LeaseResult> AcquireAsync(DcsCall call)
    {
        var decidedOn = keys.Cache.ConfirmedAt is null ? null : keys.Cache.Current;
        return StartTenureAsync(call, (listing, sessionId) =>
        {
            if (listing.Leader is { } key)
            {
                return FindMismatch(key, sessionId);
            }

            decidedOn ??= listing;
            return LeaderRecords.Any(name => listing.GetVersion(name) != decidedOn.GetVersion(name))
                ? Free with
                {
                    Detail = "another member may have been the leader in the meantime",
                }
                : FindRemainingAuthority(listing);
        });
    }

    public Task<LeaseResult> ForceAcquireAsync(DcsCall call) => StartTenureAsync(call, (_, _) => null);

    public Task<LeaseResult> ReclaimAsync(DcsVersion expected, DcsCall call) =>
        StartTenureAsync(call, (listing, sessionId) =>
        {
            if (listing.GetVersion(DcsKeys.Leader) == expected)
            {
                return null;
            }

            return listing.Leader is { } key ? FindMismatch(key, sessionId) : Free;
        });

    public Task<LeaseResult> RenewAsync(bool mayCreate, DcsCall call) =>
        TakeAsync(rewritesKey: false, call, (listing, sessionId) => CheckRenewal(listing, sessionId, mayCreate));

    /// <summary>
    /// Deletes the leader key if it has this node's name and cannot belong to another agent with the same name.
    /// </summary>
    public async Task<WriteOutcome> ReleaseAsync(DcsCall call)
    {
        _heldKey = null;
        using var ownWrite = keys.Cache.Keys.BeginOwnWrite(DcsKeys.Leader, value: null);
        var (isFirstAttempt, mayBeApplied) = (true, false);
        var result = await connection.RetryAsync(AttemptAsync, call);
        return result.HasFailed ? WriteOutcome.Unknown : result.Value;

        async Task<ConsulResult<WriteOutcome>> AttemptAsync()
        {
            var cached = keys.Cache.Current;
            var read = isFirstAttempt && IsOwnKey(cached) ? cached : await keys.RefreshAsync(call);
            isFirstAttempt = false;
            if (read.HasFailed)
            {
                return read.Error;
            }

            if (!IsOwnKey(read.Value))
            {
                return mayBeApplied ? WriteOutcome.Written : WriteOutcome.Conflict;
            }

            var commit = await keys.CommitAsync(BuildRelease(read.Value), call);
            mayBeApplied |= commit.Error is { MayHaveTakenEffect: true };
            return GetError(commit) is { } error ? error : WriteOutcome.Written;
        }
    }

    /// <summary>Lets the session expire if it locks a leader key that does not have this node's name.</summary>
    /// <remarks>
    /// A key keeps its session when an operator overwrites it. Renewing that session would keep the key forever.
    /// </remarks>
    public void AbandonSessionIfKeyWasEdited()
    {
        if (keys.Cache.Current.Leader is { } key && key.Value != _self.Value && session.Abandon(key.Lease))
        {
            ConsulLog.LeaderKeyEdited(connection.Log, PrintableText.Excerpt(key.Value));
        }
    }

    private static ConsulError? GetError(ConsulResult<ConsulCommit> commit) =>
        commit.Value?.Conflict is { } conflict ? ConsulError.Outdated(conflict) : commit.Error;

    private bool IsOwnKey(ConsulListing listing) =>
        listing.Leader is { } key
        && key.Value == _self.Value
        && !ownership.MayBelongToOtherAgent(key.Lease, listing.Epoch);

    private LeaseResult? FindMismatch(StoredKey key, LeaseId sessionId)
    {
        if (key.Value != _self.Value)
        {
            return LeaseResult.NotHeld($"the leader key contains '{PrintableText.Excerpt(key.Value)}'");
        }

        return key.Lease == sessionId || _attemptedSessions.Contains(key.Lease)
            ? null
            : LeaseResult.NotHeld($"the leader key is not locked by session {sessionId}");
    }

    private LeaseResult? CheckRenewal(ConsulListing listing, LeaseId sessionId, bool mayCreate)
    {
        if (listing.Leader is not { } key)
        {
            // A key that this call creates starts a new tenure, also if the first response is lost.
            _heldKey = mayCreate ? null : _heldKey;
            return mayCreate ? FindRemainingAuthority(listing) : Free;
        }

        if (key.Value != _self.Value)
        {
            return FindMismatch(key, sessionId);
        }

        if (ownership.MayBelongToOtherAgent(key.Lease, listing.Epoch))
        {
            return ownership.DescribeOtherAgent($"session {key.Lease}");
        }

        return _heldKey is { } held && held.CreateRevision != key.CreateRevision
            ? LeaseResult.NotHeld("the leader key was deleted and created again")
            : FindRemainingAuthority(listing);
    }

    /// <summary>Refuses the lock while another member may still rely on its last renewal.</summary>
    private LeaseResult? FindRemainingAuthority(ConsulListing listing)
    {
        if (
            keys.Cache.LastRenewal is not { } renewal
            || connection.Now >= renewal.EndsAt
            || (renewal.Member == _self && !ownership.MayBelongToOtherAgent(renewal.Session, listing.Epoch))
        )
        {
            return null;
        }

        return LeaseResult.NotHeld(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{PrintableText.Excerpt(renewal.Member.Value)} did not release the lock, and may accept writes for another {(renewal.EndsAt - connection.Now).TotalSeconds:0.0} s"
            )
        );
    }

    private Task<LeaseResult> StartTenureAsync(DcsCall call, Precondition precondition)
    {
        _heldKey = null;
        _attemptedSessions.Clear();
        return TakeAsync(rewritesKey: true, call, precondition);
    }

    /// <param name="rewritesKey">Whether the leader key is written even if this session has locked it already.</param>
    private async Task<LeaseResult> TakeAsync(bool rewritesKey, DcsCall call, Precondition precondition)
    {
        using var ownWrite = keys.Cache.Keys.BeginOwnWrite(DcsKeys.Leader, _self.Value);
        var trustsCache = keys.Cache.ConfirmedAt is not null;
        var result = await connection.RetryAsync(AttemptAsync, call);
        if (result.Value?.Outcome == LeaseOutcome.NotHeld)
        {
            _heldKey = null;
        }

        return result.HasFailed ? LeaseResult.Unknown(result.Error.Message) : result.Value;

        async Task<ConsulResult<LeaseResult>> AttemptAsync()
        {
            var current = await session.EnsureAsync(call);
            if (current.HasFailed)
            {
                return current.Error;
            }

            var listing = keys.Cache.Current;
            if (!trustsCache || precondition(listing, current.Value.Id) is not null)
            {
                var read = await keys.RefreshAsync(call);
                if (read.HasFailed)
                {
                    return read.Error;
                }

                listing = read.Value;
                if (precondition(listing, current.Value.Id) is { } refusal)
                {
                    return refusal;
                }
            }

            trustsCache = false;
            return ownership.IsNameUnverified
                ? LeaseResult.Unknown("another agent may have the same name")
                : await CommitAndRenewAsync(listing, current.Value, rewritesKey, call);
        }
    }

    private async Task<ConsulResult<LeaseResult>> CommitAndRenewAsync(
        ConsulListing listing,
        ConsulSessionState current,
        bool rewritesKey,
        DcsCall call
    )
    {
        var guarantee = current.Ttl < connection.Timing.Ttl ? current.Ttl : connection.Timing.Ttl;
        var transaction = BeginOn(listing, rewritesKey ? LeaderRecords : [])
            .Set(RenewalRecord.KeyName, RenewalRecord.Format(_self, current.Id, guarantee));
        var holder = listing.Leader?.Lease ?? LeaseId.None;
        if (rewritesKey || holder != current.Id)
        {
            transaction.Lock(DcsKeys.Leader, _self.Value, current.Id, holder);
        }
        else
        {
            transaction.ExpectSession(DcsKeys.Leader, current.Id);
        }

        if (!rewritesKey && !holder.IsNone && holder != current.Id)
        {
            ConsulLog.MovingLeaderKey(connection.Log, holder.ToString(), current.Id.ToString());
        }

        ownership.AddOwnLease(current.Id);
        _attemptedSessions.Add(current.Id);
        var sentAt = connection.Now;
        var commit = await keys.CommitAsync(transaction, call);
        if (commit.Value is { IsSessionInvalid: true })
        {
            return session.Forget(current);
        }

        // The session is renewed last. If a deposed Consul leader answers the renewal, its successor was elected after
        // it had committed the transaction, and so has restarted the session's timer after sentAt.
        if ((GetError(commit) ?? await session.RenewAsync(current, call)) is { } error)
        {
            return error;
        }

        _heldKey = keys.GetResultingKeys(transaction, commit.Value!).Leader; // Not null: there was no error.
        ownership.RecordHeld(listing.Epoch);
        return new LeaseResult(LeaseOutcome.Held, sentAt, guarantee, $"session {current.Id}") { LeaseId = current.Id };
    }

    private ConsulTransaction BuildRelease(ConsulListing listing)
    {
        var transaction = BeginOn(listing, []).Set(DcsKeys.Leader, value: null);

        // If an operator has put this node's name into another member's key, that member's renewal must stay in force.
        return FindRemainingAuthority(listing) is null
            ? transaction.Set(RenewalRecord.KeyName, RenewalRecord.Format(_self, LeaseId.None, TimeSpan.Zero))
            : transaction;
    }

    /// <summary>
    /// Starts a transaction that fails if the leader key, the renewal key or a named key has changed.
    /// </summary>
    private ConsulTransaction BeginOn(ConsulListing listing, IEnumerable<string> names) =>
        names
            .Concat([DcsKeys.Leader, RenewalRecord.KeyName])
            .Aggregate(keys.Begin(), (transaction, name) => transaction.Expect(name, listing.GetVersion(name)));
}
