using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Consul.Client;
using HaAgent.Dcs.Consul.Keys;
using HaAgent.Dcs.Records;
using HaAgent.Dcs.Sessions;
using HaAgent.Dcs.Transport;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;

namespace HaAgent.Dcs.Consul.Locking;

/// <summary>
/// Implements the leader lock as a Consul key that is locked by this process's session. Calls must not overlap.
/// </summary>
internal sealed class ConsulLeaderLock(
    ConsulConnection connection,
    ConsulKeyStore keys,
    ConsulSession session,
    MemberNameOwnership ownership
) : SessionLeaderLock(connection.Client.Options.Self, keys.Cache, ownership, connection.Clock)
{
    protected override TimeSpan Ttl => connection.Timing.Ttl;

    /// <summary>
    /// Deletes the leader key if it has this node's name and cannot belong to another agent with the same name.
    /// </summary>
    public override async Task<WriteOutcome> ReleaseAsync(DcsCall call)
    {
        HeldKey = null;
        using var ownWrite = keys.Cache.Keys.BeginOwnWrite(DcsKeys.Leader, value: null);
        var isFirstAttempt = true;
        var mayBeApplied = false;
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
        if (keys.Cache.Current.Leader is { } key && key.Value != Self.Value && session.Abandon(key.Lease))
        {
            ConsulLog.LeaderKeyEdited(connection.Log, PrintableText.Excerpt(key.Value));
        }
    }

    private static ConsulError? GetError(ConsulResult<ConsulCommit> commit) =>
        commit.Value?.Conflict is { } conflict ? ConsulError.Outdated(conflict) : commit.Error;

    protected override async Task<LeaseResult> TakeAsync(bool rewritesKey, DcsCall call, Precondition precondition)
    {
        using var ownWrite = keys.Cache.Keys.BeginOwnWrite(DcsKeys.Leader, Self.Value);
        var trustsCache = keys.Cache.ConfirmedAt is not null;
        var result = await connection.RetryAsync(AttemptAsync, call);
        if (result.Value?.Outcome == LeaseOutcome.NotHeld)
        {
            HeldKey = null;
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
            return IsNameUnverified
                ? LeaseResult.Unknown("another agent may have the same name")
                : await CommitAndRenewAsync(listing, current.Value, rewritesKey, call);
        }
    }

    private async Task<ConsulResult<LeaseResult>> CommitAndRenewAsync(
        KeyListing listing,
        ConsulSessionState current,
        bool rewritesKey,
        DcsCall call
    )
    {
        // The record keeps other agents out for this long. If a member runs Patroni, the core relies on less.
        var expiry = current.Ttl * ConsulSession.ExpiryFactor;
        var guarantee = expiry < Ttl ? expiry : Ttl;
        var transaction = BeginOn(listing, rewritesKey ? LeaderRecords : []);
        var writesRenewal = MayWriteRenewal(listing);
        if (writesRenewal)
        {
            transaction.Set(RenewalRecord.KeyName, RenewalRecord.Format(Self, current.Id, guarantee));
        }

        // The transaction must write something, because Consul answers a mere check without a quorum.
        var holder = listing.Leader?.Lease ?? LeaseId.None;
        if (rewritesKey || holder != current.Id || !writesRenewal)
        {
            transaction.Lock(DcsKeys.Leader, Self.Value, current.Id, holder);
        }
        else
        {
            transaction.ExpectSession(DcsKeys.Leader, current.Id);
        }

        if (!rewritesKey && !holder.IsNone && holder != current.Id)
        {
            ConsulLog.MovingLeaderKey(connection.Log, holder.ToString(), current.Id.ToString());
        }

        RecordAttempt(current.Id);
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

        RecordHeld(keys.GetResultingKeys(transaction, commit.Value!).Leader, listing.Epoch); // There was no error.
        return new LeaseResult(LeaseOutcome.Held, sentAt, guarantee, $"session {current.Id}") { LeaseId = current.Id };
    }

    private ConsulTransaction BuildRelease(KeyListing listing)
    {
        var transaction = BeginOn(listing, []).Set(DcsKeys.Leader, value: null);

        // If an operator has put this node's name into another member's key, that member's renewal must stay in force.
        return FindRemainingAuthority(listing) is null && MayWriteRenewal(listing)
            ? transaction.Set(RenewalRecord.KeyName, RenewalRecord.Format(Self, LeaseId.None, TimeSpan.Zero))
            : transaction;
    }

    /// <summary>
    /// Starts a transaction that fails if the leader key, the renewal key or a named key has changed.
    /// </summary>
    private ConsulTransaction BeginOn(KeyListing listing, IEnumerable<string> names) =>
        names
            .Concat([DcsKeys.Leader, RenewalRecord.KeyName])
            .Aggregate(keys.Begin(), (transaction, name) => transaction.Expect(name, listing.GetVersion(name)));
}
