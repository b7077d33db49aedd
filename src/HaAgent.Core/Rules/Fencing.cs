using System.Collections.Immutable;
using HaAgent.Core.Leadership;
using HaAgent.Core.Node;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Rules;

/// <summary>Before all else, whatever job runs and whoever answers: must the local server stop accepting writes?</summary>
internal static class Fencing
{
    public static readonly ImmutableArray<Rule> Rules =
    [
        new("F10", v => v.State.Server.IsBeingFenced ? new Wait(ReasonId.FencingUnderWay) : null),
        // The guard has ended the server, or is about to: what the store confirms to us by now counts for nothing (S1).
        new("F15", v => v.Guard.Fired && v.Running() ? new Fence(v.At, ReasonId.GuardFired) : null),
        // What has run out has run out, whoever answers (S2). First, and without asking the store.
        Rule.Automatic("F20", v =>
            MayWrite(v) && v.Authority is NodeAuthority.Provisional && v.At >= v.Authority.FenceAt
                ? new Fence(v.Authority.GuardAt, new(ReasonId.AdoptionNotConfirmed, new() { At = v.Authority.Until }))
                : null
        ),
        Rule.Automatic("F25", FenceIfDataWentBack),
        Rule.Automatic("F30", v =>
            MayWrite(v) && v.LeaderIsAnother() && !LockReclaim.IsAllowed(v)
                ? new Fence(v.At, new(ReasonId.AnotherLeads, new() { Node = v.LeaderName() }))
                : null
        ),
        Rule.Automatic("F40", v =>
            MayWrite(v) && v.Authority is NodeAuthority.Lease && v.Unlocked()
                ? new Fence(v.At, ReasonId.LeaderKeyGone)
                : null
        ),
        // Started here by whatever hand: a leader that cannot reach the store may go on by this node's word, or without asking it (S1).
        Rule.Automatic("F45", v => MayWrite(v) && FailsafeView.WhyBound(v) is { } why ? new Fence(v.At, why) : null),
        // A primary without any authority is nobody's primary, except one that may still take the key in the next turn:
        // that is a provisional right, and has its own deadline above.
        Rule.Automatic("F50", v =>
            MayWrite(v) && v.Authority.HasRunOut(v.At)
                ? new Fence(v.At, new(ReasonId.AuthorityRanOut, new() { At = v.Authority.Until }))
                : null
        ),
        // The last moment at which an orderly stop still ends before the lease does (S2). Do not narrow this to a silent
        // store: one that answers reads but refuses writes (out of space) lets the lease run out all the same.
        Rule.Automatic("F60", v =>
            MayWrite(v) && v.At >= v.Authority.FenceAt
                ? new Fence(v.Authority.GuardAt, new(ReasonId.AuthorityNearlyRanOut, new() { At = v.Authority.Until }))
                : null
        ),
        // Nobody would end the server if this agent were stopped now.
        Rule.Automatic("F70", v =>
            MayWrite(v) && v.WhyUnguarded() is { } why ? new Fence(v.Authority.GuardAt, why) : null
        ),
    ];

    /// <summary>
    /// A primary that did not pass the write gate: it was started by hand, or its host was reverted while it ran.
    /// </summary>
    private static Fence? FenceIfDataWentBack(NodeView v) =>
        MayWrite(v) && v.Sql() is { InRecovery: false } && Eligibility.CheckPosition(v) is { } why
            ? new(v.At, why)
            : null;

    /// <summary>While it makes a new cluster, no other node can have a copy of what it writes.</summary>
    private static bool MayWrite(NodeView v) => v.MayBeWritable() && v.Authority is not NodeAuthority.Bootstrap;
}
