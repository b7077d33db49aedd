using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Operations;

/// <summary>
/// A copy of another member, or from a backup, into an empty data directory. Where a standby cluster has lost all of them, of the remote primary.
/// </summary>
internal static class NewCopy
{
    /// <summary>When the next one may begin; null: at once. A new leader is tried after one <c>loop_wait</c>.</summary>
    public static Instant? NextAt(NodeView v) =>
        v.State.Server.RepairFailedAt + v.State.Server.FailedCopies.WaitUnder(v.LeaderName(), v.Settings.LoopWait);

    /// <summary>From a running member tagged <c>clonefrom</c> that does not lead, else from the leader; null: nobody leads, or the last try has just failed.</summary>
    /// <param name="leaderOnly">From nobody else, and by pg_basebackup.</param>
    /// <param name="asked">An operator has asked for it.</param>
    public static Decision? Make(NodeView v, bool leaderOnly = false, bool asked = false)
    {
        if (NextAt(v) > v.At)
        {
            return null;
        }

        if (
            v.Remote() is { HasAddress: true } remote
            && v.IsLongUnled()
            && v.Cluster is { HasValidInitialize: true, Initialize: { } identifier }
        )
        {
            return Begin.Repair(
                v,
                new JobSpec.BaseBackup(remote, SourceLeads: true, asked, Plain: leaderOnly, identifier),
                new(ReasonId.CloneFromRemote, new() { Node = remote.Name })
            );
        }

        if (v.Cluster is not { LeaderMember: { ConnUrl: { } leaderUrl } leader } cluster || leader.Name == v.Self)
        {
            return null;
        }

        var preferred = leaderOnly
            ? []
            : cluster.Members.Where(member => IsPreferred(v, member) && member.Name != leader.Name).ToArray();
        var source = preferred.Length > 0 ? preferred[v.Dice % preferred.Length] : leader;
        return Begin.Repair(
            v,
            new JobSpec.BaseBackup(
                new(source.Name, source.ConnUrl ?? leaderUrl),
                SourceLeads: source == leader,
                asked,
                Plain: leaderOnly,
                cluster.Initialize ?? ""
            ),
            new(source == leader ? ReasonId.CloneFromLeader : ReasonId.CloneFromReplica, new() { Node = source.Name })
        );
    }

    /// <summary>From a backup, while nobody leads; null: no method can do that, or the last try has just failed.</summary>
    public static Decision? MakeWithoutLeader(NodeView v) =>
        v.Settings.CopiesWithoutLeader
        && v.Cluster is { Leader: null, HasValidInitialize: true, Initialize: { } identifier }
            ? Begin.Repair(
                v,
                new JobSpec.BaseBackup(null, SourceLeads: false, SystemIdentifier: identifier),
                ReasonId.CloneWithoutLeader
            )
            : null;

    private static bool IsPreferred(NodeView v, Member member) =>
        member.Tags.CloneFrom && member.IsRunning && member.ConnUrl is not null && member.Name != v.Self;
}
