using System.Collections.Immutable;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;

namespace HaAgent.Core.Node;

/// <summary><c>failsafe_mode</c> as this node sees it: may a leader without the store go on, and may this node lead beside one?</summary>
internal static class FailsafeView
{
    /// <summary>Longest wait for the members' answers.</summary>
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(2);

    /// <summary>What this node has promised, as long as it holds.</summary>
    public static Promise? Promised(this NodeView v) =>
        v.State.Failsafe.Promise is { } promise && v.At < promise.Until ? promise : null;

    /// <summary>What the store says of positions is old, for this node or for the leader. The members tell each other.</summary>
    public static bool GoesByMembers(NodeView v) => v.StoreIsSilent() || (v.Unlocked() && v.Promised() is not null);

    /// <summary>Why this node must not take the leader key, or keep it, beside a leader that may rely on the members' word; null: nothing of the kind.</summary>
    public static Reason? WhyBound(NodeView v) =>
        v.Promised() is { } promise ? new(ReasonId.HasPromised, new() { Node = promise.To, At = promise.Until })
        : v.State.Failsafe.IsUnlisted ? ReasonId.NotInFailsafe
        : null;

    /// <summary>
    /// When the members are to be asked next. Under a lease, when half of the time is over that renewals have until the fence. A short silence of the
    /// store binds nobody then, and there is time for a second try. Null: there is nothing to ask them for.
    /// </summary>
    public static Instant? AskAt(NodeView v)
    {
        if (
            !v.Settings.Failsafe
            || v.Paused()
            || v.Guard.Fired
            || v.State.Server.IsBeingFenced
            || !v.MayBeWritable()
            || v.LeaderIsAnother()
            || v.State.Operation is not null // a server that is being handed over needs its lease, not this
            || v.State.Failsafe is not { AskingSince: null, Listed: { } listed }
            || !listed.ContainsKey(v.Self.Value)
        )
        {
            return null;
        }

        return v.State.Leadership.Authority switch
        {
            NodeAuthority.Lease { Times: var times } => Instant.Max(
                v.State.Failsafe.AskAgainAt,
                Renewed(times) + ((times.FenceAt - Renewed(times)) / 2)
            ),
            NodeAuthority.Consent { Times: var times } => Instant.Max(v.State.Failsafe.AskAgainAt, Renewed(times)),
            _ => null,
        };

        Instant Renewed(LeaseTimes times) =>
            times.SentAt + times.RenewEvery(v.Settings.LoopWait, v.Settings.RetryTimeout);
    }

    /// <summary>Everybody whom the store lists but this node: who is not listed there does not lead.</summary>
    public static ImmutableArray<PeerAddress> Others(NodeView v) =>
        [
            .. from member in v.State.Failsafe.Listed ?? ImmutableSortedDictionary<string, string>.Empty
            where member.Key != v.Self.Value
            select new PeerAddress(new(member.Key), member.Value),
        ];

    /// <summary>One round costs at most a quarter of the time that is left.</summary>
    public static TimeSpan Timeout(NodeView v) =>
        (v.Authority.Until - v.At) / 4 is var quarter && quarter < Longest ? quarter : Longest;
}
