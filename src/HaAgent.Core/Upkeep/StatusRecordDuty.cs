using HaAgent.Core.Cluster;
using HaAgent.Core.Cluster.Records;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Replication;
using HaAgent.Core.Server;

namespace HaAgent.Core.Upkeep;

/// <summary>
/// Publishes the leader's WAL and slot positions in <c>/status</c>, once per tick if they have changed.
/// </summary>
internal static class StatusRecordDuty
{
    public static Duty? Due(NodeView v)
    {
        var isIdleLeader = v.HasLease() && v.HasKey() && v.Job is null;
        if (
            !isIdleLeader
            || v.Sql() is not { Position.IsKnown: true } sql
            || (sql.InRecovery && !v.LeadsStandbyCluster())
        )
        {
            return null;
        }

        if (!MemberRecordDuty.IsTime(v, v.State.UpkeepDone.StatusWrittenAt))
        {
            return null;
        }

        // A lower position on the same timeline would erase the evidence that this primary has lost WAL.
        var cluster = v.Cluster!; // a leader key implies a snapshot
        var timeline = sql.InRecovery ? Timeline.Unknown : sql.Timeline;
        var isSameTimeline = timeline.IsKnown && cluster.Status.Timeline == timeline;
        if (isSameTimeline && cluster.Status.Flushed.GetValueOrDefault(v.Self.Value) > sql.Position)
        {
            return null;
        }

        var flushed = Flushed(v, sql, cluster, isSameTimeline ? cluster.Status.Flushed : []);
        var retained = v.State.UpkeepDone.RetainedSlots.Keys;
        var json = StatusRecordWriter.Write(sql.Position, SlotPositions.ToPublish(v, sql), retained, timeline, flushed);
        return json == cluster.Status.Raw ? null : new Duty.WriteStatus(json);
    }

    /// <summary>
    /// Returns the highest LSN that each member has flushed. An entry remains after the member disconnects.
    /// </summary>
    private static Dictionary<string, Lsn> Flushed(
        NodeView v,
        SqlReading.Answered sql,
        ClusterState cluster,
        IEnumerable<KeyValuePair<string, Lsn>> before
    )
    {
        var flushed = new Dictionary<string, Lsn>(before, StringComparer.Ordinal);
        Raise(v.Self.Value, sql.Flushed);
        foreach (var name in cluster.Members.Where(member => member.Name != v.Self).Select(member => member.Name.Value))
        {
            if (
                StandbyTrust.SendersNamed(sql, name) is [var sender]
                && StandbyTrust.Mismatch(sql, name, v.Settings.UseSlots) is null
            )
            {
                Raise(name, Lsn.Min(sender.Flushed, sql.Flushed));
            }
        }

        return flushed;

        void Raise(string name, Lsn position)
        {
            if (position.IsRecordEnd && position > flushed.GetValueOrDefault(name))
            {
                flushed[name] = position;
            }
        }
    }
}
