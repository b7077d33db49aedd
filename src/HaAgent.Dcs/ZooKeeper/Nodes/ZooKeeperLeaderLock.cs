using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Records;
using HaAgent.Dcs.Sessions;
using HaAgent.Dcs.Transport;
using HaAgent.Dcs.ZooKeeper.Client;
using HaAgent.Dcs.ZooKeeper.Protocol;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.ZooKeeper.Nodes;

/// <summary>Implements the leader lock as an ephemeral node. See docs/develop/adr/0074-zookeeper-backend.md.</summary>
/// <remarks>
/// A session can end before its owner learns of it. Each renewal therefore also writes the <see cref="RenewalRecord"/>,
/// which states how long the candidates must wait after the node has disappeared.
/// </remarks>
internal sealed class ZooKeeperLeaderLock(
    ZooKeeperConnection connection,
    NodeStore nodes,
    ZooKeeperSession session,
    MemberNameOwnership ownership
) : SessionLeaderLock(connection.Options.Self, nodes.Cache, ownership, connection.Clock)
{
    /// <summary>The first attempt that required the current version of the renewal record.</summary>
    private RenewalAttempt? _firstAttempt;

    protected override TimeSpan Ttl => connection.Timing.Ttl;

    public override async Task<WriteOutcome> ReleaseAsync(DcsCall call)
    {
        HeldKey = null;
        using var ownWrite = nodes.Cache.Keys.BeginOwnWrite(DcsKeys.Leader, value: null);

        // Whether an attempt has ended without a response. A key that is gone then counts as released by this call.
        var mayBeApplied = false;
        return await connection.RetryAsync<WriteOutcome?>(
            call,
            () => nodes.Session.RunAsync(call, AttemptAsync),
            _ => null
        ) ?? WriteOutcome.Unknown;

        async Task<WriteOutcome?> AttemptAsync(ZooKeeperChannel channel)
        {
            var listing = IsOwnKey(nodes.Cache.Current) ? nodes.Cache.Current : await nodes.RefreshAsync(channel);
            if (!IsOwnKey(listing))
            {
                return mayBeApplied ? WriteOutcome.Written : WriteOutcome.Conflict;
            }

            // If the commit throws, the flag stays set for the next attempt.
            var mayEarlierBeApplied = mayBeApplied;
            mayBeApplied = true;
            var isApplied = await nodes.CommitAsync(channel, CreateRelease(listing));
            mayBeApplied = mayEarlierBeApplied;
            return isApplied ? WriteOutcome.Written : null;
        }
    }

    protected override async Task<LeaseResult> TakeAsync(bool rewritesKey, DcsCall call, Precondition precondition)
    {
        using var ownWrite = nodes.Cache.Keys.BeginOwnWrite(DcsKeys.Leader, Self.Value);
        var result = await connection.RetryAsync(call, AttemptAsync, error => LeaseResult.Unknown(error.Message));
        HeldKey = result.Outcome == LeaseOutcome.NotHeld ? null : HeldKey;
        return result;

        async Task<LeaseResult?> AttemptAsync()
        {
            // Patroni ignores the renewal record, so the session itself must last. Only resuming it is certain to
            // restart its timer on ZooKeeper's leader.
            var sentAt = connection.Now;
            if (nodes.HasPatroniMember)
            {
                session.Disconnect();
            }

            return await session.RunAsync(call, channel => CommitAsync(channel, rewritesKey, precondition, sentAt));
        }
    }

    private MultiRequest CreateRelease(KeyListing listing)
    {
        var transaction = nodes.Begin(listing);
        if (FindRemainingAuthority(listing) is null && MayWriteRenewal(listing))
        {
            // A renewal without a duration lets the candidates acquire the lock at once.
            transaction.Set(RenewalRecord.KeyName, RenewalRecord.Format(Self, LeaseId.None, TimeSpan.Zero));
        }
        else
        {
            // The renewal stays in force if it has an unknown version, or if an operator has put this node's name into
            // another member's key.
            transaction.Expect(RenewalRecord.KeyName);
        }

        return transaction.Set(DcsKeys.Leader, value: null).Request;
    }

    /// <returns>Null if the transaction was outdated.</returns>
    private async Task<LeaseResult?> CommitAsync(
        ZooKeeperChannel channel,
        bool rewritesKey,
        Precondition precondition,
        Instant sentAt
    )
    {
        // Find out whether the earlier attempt was applied. Unlike a refresh, this read is not a transaction.
        if (_firstAttempt is not null)
        {
            await nodes.FollowAsync(channel);
        }

        var listing = nodes.Cache.Current;
        var id = channel.Session.Id;
        var replacesKey = listing.Leader is { } key && key.Lease != id;
        var isCacheSufficient = nodes.Cache.ConfirmedAt is not null && !replacesKey;

        // An outdated cache can only make the transaction fail. But a refusal is final, so it needs a consistent read.
        if (!isCacheSufficient || precondition(listing, id) is not null)
        {
            listing = await nodes.RefreshAsync(channel);
            if (precondition(listing, id) is { } refusal)
            {
                return refusal;
            }
        }

        if (IsNameUnverified)
        {
            return LeaseResult.Unknown("another agent may have the same name");
        }

        // The server may have granted another session timeout than the ttl that was requested.
        var guarantee = TimeSpan.FromTicks(Math.Min(channel.Session.Timeout.Ticks, Ttl.Ticks));
        var renewal = RenewalRecord.Format(Self, id, guarantee, listing.Leader?.CreateRevision);
        var result = new LeaseResult(LeaseOutcome.Held, sentAt, guarantee, $"session {id}") { LeaseId = id };
        var mustAttachKey = rewritesKey || listing.Leader?.Lease != id;
        if (!mustAttachKey && FindLateRenewal(listing) is { } late)
        {
            _firstAttempt = null;
            return late;
        }

        var version = listing.GetVersion(RenewalRecord.KeyName);
        if (_firstAttempt?.RequiredVersion != version)
        {
            _firstAttempt = new(listing.Epoch, version, renewal, result);
        }

        RecordAttempt(id);
        var isApplied = await nodes.CommitAsync(channel, CreateRenewal(listing, renewal, mustAttachKey));
        var held = nodes.Cache.Current.Leader;
        if (!isApplied || held?.Lease != id)
        {
            return null;
        }

        RecordHeld(held, listing.Epoch);
        _firstAttempt = null;
        return result;
    }

    private MultiRequest CreateRenewal(KeyListing listing, string renewal, bool attachesKey)
    {
        var transaction = MayWriteRenewal(listing)
            ? nodes.Begin(listing).Set(RenewalRecord.KeyName, renewal)
            : nodes.Begin(listing).Expect(RenewalRecord.KeyName);
        if (!attachesKey)
        {
            return transaction.Expect(DcsKeys.Leader).Request;
        }

        // A Patroni member writes no renewal, so only these keys show that it has led in the meantime.
        Array.ForEach(LeaderRecords, name => transaction.Expect(name));
        return transaction.Attach(DcsKeys.Leader, Self.Value).Request;
    }

    /// <summary>Returns the result of a recent attempt that has timed out but was applied; otherwise null.</summary>
    /// <remarks>
    /// With slow disks, no time may be left for another transaction. Any attempt with the same required version could
    /// have been the one that was applied, so the lease counts from the first.
    /// </remarks>
    private LeaseResult? FindLateRenewal(KeyListing listing)
    {
        if (_firstAttempt is not { } attempt || attempt.Epoch != listing.Epoch || listing.Leader != HeldKey)
        {
            return null;
        }

        var isApplied =
            listing.GetVersion(RenewalRecord.KeyName) != attempt.RequiredVersion
            && listing.Find(RenewalRecord.KeyName)?.Value == attempt.Value;
        var isRecent = connection.Now < attempt.Result.SentAt + (attempt.Result.GuaranteedFor / 2);
        return isApplied && isRecent ? attempt.Result : null;
    }

    /// <param name="Value">The renewal record that the attempt writes, which names its session.</param>
    /// <param name="Result">The result if the attempt is applied.</param>
    private sealed record RenewalAttempt(long Epoch, DcsVersion RequiredVersion, string Value, LeaseResult Result);
}
