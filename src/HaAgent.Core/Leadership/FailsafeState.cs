using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;

namespace HaAgent.Core.Leadership;

/// <summary>What a node knows of <c>failsafe_mode</c>: whom a leader would have to ask, and what this node has promised to others.</summary>
/// <remarks>docs/adr/0022-failsafe-mode.md has the argument why two never write at the same time.</remarks>
public sealed record FailsafeState
{
    /// <summary>After a refusal: a member whose agent is being restarted is back within seconds.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>Name to API URL, as this leader has written them itself under its present right, itself included; null: what the store holds is not certain.</summary>
    public ImmutableSortedDictionary<string, string>? Listed { get; private init; }

    /// <summary>They are being asked since then; null: they are not.</summary>
    public Instant? AskingSince { get; private init; }

    /// <summary>Not before then.</summary>
    public Instant AskAgainAt { get; private init; }

    /// <summary>The last one that this node gave, which may be over.</summary>
    public Promise? Promise { get; private init; }

    /// <summary>Nobody leads, and the last leader may go on by the word of members that this node is not among.</summary>
    public bool IsUnlisted { get; private init; }

    /// <summary>How far the users of slots are, by the name of the slot, as heard since a leader was last seen in the store.</summary>
    public ImmutableDictionary<string, Lsn> Passed { get; private init; } = ImmutableDictionary<string, Lsn>.Empty;

    private bool IsListing { get; init; }

    /// <summary>The mode was on at some time under the last leader, who may not have heard that it is off.</summary>
    private bool MayRelyOnMembers { get; init; }

    private long LeaderKey { get; init; }

    /// <summary>As last seen: a store that has lost it frees nobody.</summary>
    private ImmutableSortedDictionary<string, string>? LastList { get; init; }

    internal FailsafeState Asked(Instant at) => this with { AskingSince = at };

    /// <summary>The answers are to what was asked last, under the present right.</summary>
    internal bool Awaits(ConsentHeard heard) => AskingSince == heard.SentAt;

    internal FailsafeState Heard(ConsentHeard heard) =>
        this with
        {
            AskingSince = null,
            AskAgainAt = heard.PromisedFor is null ? heard.At + Pause : default,
        };

    internal FailsafeState Heard(SlotsPassed slots) => this with { Passed = Passed.SetItems(slots.Positions) };

    internal FailsafeState Promises(Promise promise) => this with { Promise = promise.After(Promise) };

    internal FailsafeState BeingListed() => this with { Listed = null, IsListing = true };

    /// <summary>An answer from before the present right says nothing: another may have led, and written its own list.</summary>
    internal FailsafeState ListedAs(ImmutableSortedDictionary<string, string>? members) =>
        this with
        {
            Listed = IsListing ? members : null,
            IsListing = false,
        };

    /// <summary>The right to lead is a new one.</summary>
    internal FailsafeState LeadsAnew() => this with { Listed = null, IsListing = false, AskingSince = null };

    /// <param name="isOn">The mode, as this node knows it.</param>
    /// <param name="asOf">When the picture was last known to be current.</param>
    /// <param name="isGivenAway">The last leader has let go of the key itself, and writes no more.</param>
    internal FailsafeState Looked(ClusterState cluster, NodeName self, bool isOn, Instant asOf, bool isGivenAway)
    {
        var list = cluster.Failsafe ?? LastList;
        if (cluster.Leader is { CreateRevision: var key })
        {
            return this with
            {
                LeaderKey = key,
                LastList = list,
                Passed = Passed.Clear(),
                MayRelyOnMembers = isOn || (MayRelyOnMembers && LeaderKey == key),
                IsUnlisted = false,
                Promise =
                    Promise is { IsKeySeen: false } promise && asOf > promise.GivenAt
                        ? promise with
                        {
                            IsKeySeen = true,
                        }
                        : Promise,
            };
        }

        // An unreadable list may have replaced one without this node.
        var mayBeLeftOut =
            cluster.IsUnreadable(DcsRecord.Failsafe) || (list is { IsEmpty: false } && !list.ContainsKey(self.Value));
        return this with
        {
            LastList = list,
            IsUnlisted = !isGivenAway && (isOn || MayRelyOnMembers) && mayBeLeftOut,

            // Whoever gives the key away has stopped writing, and relies on nobody's word any more.
            Promise = isGivenAway && Promise is { IsKeySeen: true } ? null : Promise,
        };
    }
}
