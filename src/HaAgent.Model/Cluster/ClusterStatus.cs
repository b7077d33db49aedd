using System.Collections.Immutable;
using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster;

/// <summary>The <c>/status</c> key, in which the leader publishes its WAL position and its slot positions.</summary>
/// <param name="Optime">The last published LSN of the leader; unknown if none was published.</param>
public sealed record ClusterStatus(
    Lsn Optime,
    ImmutableDictionary<string, Lsn> Slots,
    ImmutableArray<string> RetainSlots
)
{
    public static readonly ClusterStatus Empty = new(Lsn.Unknown, ImmutableDictionary<string, Lsn>.Empty, []);

    /// <summary>The timeline of the primary that wrote the record; unknown if Patroni wrote it.</summary>
    public Timeline Timeline { get; init; }

    /// <summary>
    /// The highest LSN on <see cref="Timeline"/> that each member is known to have flushed, by member name.
    /// </summary>
    public ImmutableDictionary<string, Lsn> Flushed { get; init; } = ImmutableDictionary<string, Lsn>.Empty;

    /// <summary>
    /// The timeline on which the last primary stopped before it released the leader lock. If this timeline is known,
    /// <see cref="Optime"/> is that primary's final LSN, and no server continues the timeline.
    /// </summary>
    public Timeline FinalTimeline { get; init; }

    /// <summary>
    /// The shutdown of the last leader's primary, whose disk then has every commit; null after a crash, fencing or a
    /// fault of the disk.
    /// </summary>
    public CleanStop? CleanStop { get; init; }

    /// <summary>
    /// The last leader if it has applied a pause, and has not held a lease since that pause ended; otherwise null.
    /// </summary>
    public PausedLeader? Paused { get; init; }

    /// <summary>
    /// The primary that wrote the key; null if it runs Patroni. Unlike the member key, this outlasts the lease.
    /// </summary>
    public ServerAddress? Primary { get; init; }

    /// <summary>The site of the last leader that had one; otherwise null.</summary>
    public string? CurrentSite { get; init; }

    /// <summary>The stored JSON, which is used to skip redundant writes; null if the key is absent.</summary>
    public string? Raw { get; init; }
}
