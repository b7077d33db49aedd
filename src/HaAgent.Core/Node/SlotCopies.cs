using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Core.Node;

/// <summary>How copies of permanent logical slots affect the choice of the next leader.</summary>
internal static class SlotCopies
{
    /// <summary>How long a better candidate has to acquire the lock. It needs one round of peer polls.</summary>
    private static readonly TimeSpan YieldTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The copies that this replica publishes as usable.</summary>
    public static ImmutableArray<string> UsableHere(NodeView v)
    {
        var verified = v.State.UpkeepDone.VerifiedSlots;
        var isSameServer = v.Postgres.Process is ServerProcess.Running { Pid: var pid } && pid == verified.Pid;
        var names = isSameServer ? verified.Names : [];
        if (v.Sql() is not { } sql)
        {
            return names;
        }

        // A slot that is ahead of this server would skip changes. PostgreSQL itself vouches for the slots that it
        // synchronizes.
        return
        [
            .. from slot in sql.Slots
            where sql.InRecovery && !slot.IsLost && slot.ConfirmedFlush <= sql.Position
            where names.Contains(slot.Name) || slot is { IsFailover: true, BlocksSynchronization: false }
            select slot.Name,
        ];
    }

    /// <summary>The primary goes by the slots that it has, because <c>/status</c> lags by one cycle.</summary>
    public static RequiredSlots Required(NodeView v)
    {
        var cluster = v.Cluster ?? ClusterState.Empty;
        if (!v.Settings.UseSlots || v.Sql() is not { InRecovery: false } sql)
        {
            return RequiredSlots.Published(cluster, v.Settings);
        }

        var present = WantedSlots
            .Logical(v, sql, cluster)
            .Where(wanted => sql.Slots.Any(slot => slot.Is(wanted) && !slot.IsLost));
        return new(cluster, [.. present.Select(slot => slot.Name)]);
    }

    /// <summary>Finds a candidate that ties with this node in an election, and has more copies.</summary>
    /// <remarks>
    /// This comes after the WAL position, so it costs no commit. It also comes after <c>failover_priority</c>: Patroni
    /// yields by priority alone, and any other order could make candidates wait for each other in a circle.
    /// </remarks>
    /// <returns>The candidate, and until when to yield to it; null if there is none, or the time is over.</returns>
    public static (NodeName Name, Instant Until)? BetterCandidate(NodeView v)
    {
        if (v.State.Store.Loss is not { } loss || v.RequestNamesMe())
        {
            return null;
        }

        var until = loss.At + v.Settings.PrimaryRaceBackoff + YieldTimeout;
        var required = Required(v);
        var better = Candidates
            .Rivals(v)
            .Select(peer => peer.Name)
            .FirstOrDefault(name =>
                name != loss.Leader && required.Rank(name) < required.Rank(v.Self) && TiesWithThisNode(v, name)
            );
        return v.At < until && !better.IsNobody ? (better, until) : null;
    }

    private static bool TiesWithThisNode(NodeView v, NodeName name)
    {
        if (
            Candidates.Of(v, name) is not { Answer: PeerAnswer.Answered peer } reading
            || !Candidates.Counts(v, reading)
        )
        {
            return false;
        }

        var canLead = peer is { Tags.NoFailover: false, WatchdogFailed: false, ReplayPaused: false };
        var hasSameWal = peer.Position == v.Position() && peer.Timeline == v.Timeline();
        return canLead && hasSameWal && peer.Tags.FailoverPriority == v.Settings.Tags.FailoverPriority;
    }
}
