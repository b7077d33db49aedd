using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;

namespace HaAgent.Core.Leadership;

/// <summary>
/// The state of <c>failsafe_mode</c> on this node: the members that it must contact as leader, and the promise that it
/// has given as a replica.
/// </summary>
/// <remarks>docs/adr/0022-failsafe-mode.md shows why there can never be two primaries.</remarks>
public sealed record FailsafeState
{
    /// <summary>
    /// The delay after a failed round. It is short because a restarting agent is back within seconds.
    /// </summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The content of <c>/failsafe</c> that this leader wrote under its current write authority: API URLs by member
    /// name, including its own. Null if the content is uncertain.
    /// </summary>
    public ImmutableSortedDictionary<string, string>? Listed { get; private init; }

    /// <summary>When the current round of failsafe requests was sent; null if none is in progress.</summary>
    public Instant? AskingSince { get; private init; }

    /// <summary>The earliest time for the next round.</summary>
    public Instant AskAgainAt { get; private init; }

    /// <summary>The last promise that this node gave, which may have expired.</summary>
    public Promise? Promise { get; private init; }

    /// <summary>
    /// Whether there is no leader key and this node may be missing from <c>/failsafe</c>. The last leader may then
    /// still be primary without this node's acknowledgement.
    /// </summary>
    public bool IsUnlisted { get; private init; }

    /// <summary>
    /// The slot positions received through failsafe requests since a leader key was last seen, by slot name.
    /// </summary>
    public ImmutableDictionary<string, Lsn> Passed { get; private init; } = ImmutableDictionary<string, Lsn>.Empty;

    private bool IsListing { get; init; }

    /// <summary>
    /// Whether failsafe mode was ever on under the last leader, which may not know that it was turned off.
    /// </summary>
    private bool MayRelyOnMembers { get; init; }

    private long LeaderKey { get; init; }

    /// <summary>The last <c>/failsafe</c> that was seen. It still applies if the DCS loses the key.</summary>
    private ImmutableSortedDictionary<string, string>? LastList { get; init; }

    internal FailsafeState Asked(Instant at) => this with { AskingSince = at };

    /// <summary>Whether the responses belong to the latest round under the current write authority.</summary>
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

    /// <summary>
    /// Records the end of a write of <c>/failsafe</c>. A write that began under an earlier write authority is ignored,
    /// because another leader may have overwritten the key since.
    /// </summary>
    internal FailsafeState ListedAs(ImmutableSortedDictionary<string, string>? members) =>
        this with
        {
            Listed = IsListing ? members : null,
            IsListing = false,
        };

    /// <summary>Resets the leader's state when this node gains a new write authority.</summary>
    internal FailsafeState LeadsAnew() => this with { Listed = null, IsListing = false, AskingSince = null };

    /// <summary>Updates the state from a DCS snapshot.</summary>
    /// <param name="isOn">Whether failsafe mode is on in this node's settings.</param>
    /// <param name="asOf">When the snapshot was last known to be current.</param>
    /// <param name="isGivenAway">
    /// Whether the last leader released the lock itself, and so no longer accepts writes.
    /// </param>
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

        // An unreadable list may omit this node.
        var mayBeLeftOut =
            cluster.IsUnreadable(DcsRecord.Failsafe) || (list is { IsEmpty: false } && !list.ContainsKey(self.Value));
        return this with
        {
            LastList = list,
            IsUnlisted = !isGivenAway && (isOn || MayRelyOnMembers) && mayBeLeftOut,

            // A leader that releases the lock has stopped accepting writes and no longer relies on any promise.
            Promise = isGivenAway && Promise is { IsKeySeen: true } ? null : Promise,
        };
    }
}
