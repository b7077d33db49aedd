using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Records;
using HaAgent.Dcs.Sessions;
using HaAgent.Dcs.Transport;
using HaAgent.Dcs.ZooKeeper.Client;
using HaAgent.Model.Cluster;

namespace HaAgent.Dcs.ZooKeeper.Nodes;

/// <summary>Implements the leader lock as an ephemeral node. See docs/adr/0074-zookeeper-backend.md.</summary>
internal sealed class ZooKeeperLeaderLock(
    ZooKeeperConnection connection,
    NodeStore nodes,
    ZooKeeperSession session,
    MemberNameOwnership ownership
) : SessionLeaderLock(connection.Options.Self, nodes.Cache, ownership, connection.Clock)
{
    public async Task<WriteOutcome> ReleaseAsync(DcsCall call)
    {
        HeldKey = null;
        using var ownWrite = nodes.Cache.Keys.BeginOwnWrite(DcsKeys.Leader, value: null);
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

            // If an operator has put this node's name into another member's key, that member's renewal stays in force.
            var transaction = FindRemainingAuthority(listing) is null
                ? nodes
                    .Begin(listing)
                    .Set(RenewalRecord.KeyName, RenewalRecord.Format(Self, LeaseId.None, TimeSpan.Zero))
                : nodes.Begin(listing).Expect(RenewalRecord.KeyName);
            (var earlier, mayBeApplied) = (mayBeApplied, true);
            var isApplied = await nodes.CommitAsync(channel, transaction.Set(DcsKeys.Leader, value: null).Request);
            mayBeApplied = earlier;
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

            var attempt = await session.RunAsync(call, channel => CommitAsync(channel, rewritesKey, precondition));
            return attempt is { Outcome: LeaseOutcome.Held } ? attempt with { SentAt = sentAt } : attempt;
        }
    }

    /// <returns>Null if the transaction was outdated.</returns>
    private async Task<LeaseResult?> CommitAsync(ZooKeeperChannel channel, bool rewritesKey, Precondition precondition)
    {
        var (listing, id) = (nodes.Cache.Current, channel.Session.Id);
        var replacesKey = listing.Leader is { } key && key.Lease != id;
        if (nodes.Cache.ConfirmedAt is null || replacesKey || precondition(listing, id) is not null)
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

        var guarantee = TimeSpan.FromTicks(Math.Min(channel.Session.Timeout.Ticks, connection.Timing.Ttl.Ticks));
        var renewal = RenewalRecord.Format(Self, id, guarantee, listing.Leader?.CreateRevision);
        var transaction = nodes.Begin(listing).Set(RenewalRecord.KeyName, renewal);
        if (rewritesKey || listing.Leader?.Lease != id)
        {
            Array.ForEach(LeaderRecords, name => transaction.Expect(name));
            transaction.Attach(DcsKeys.Leader, Self.Value);
        }
        else
        {
            transaction.Expect(DcsKeys.Leader);
        }

        RecordAttempt(id);
        if (
            !await nodes.CommitAsync(channel, transaction.Request)
            || nodes.Cache.Current.Leader is not { } held
            || held.Lease != id
        )
        {
            return null;
        }

        RecordHeld(held, listing.Epoch);
        return new LeaseResult(LeaseOutcome.Held, SentAt: default, guarantee, $"session {id}") { LeaseId = id };
    }
}
