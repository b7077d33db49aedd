using HaAgent.Core.Cluster.Records;
using HaAgent.Core.Node;

namespace HaAgent.Core.Upkeep;

/// <summary>The leader's word on positions, once a cycle and only when it changed.</summary>
internal static class StatusRecordDuty
{
    public static Duty? Due(NodeView v)
    {
        if (!v.HasLease() || !v.HasKey() || v.Sql() is not { Position.IsKnown: true } sql || (sql.InRecovery && !v.LeadsStandbyCluster()) || v.Job is not null)
        {
            return null;
        }

        if (!MemberRecordDuty.IsTime(v, v.State.UpkeepDone.StatusWrittenAt))
        {
            return null;
        }

        var json = StatusRecordWriter.Write(sql.Position, SlotPositions.ToPublish(v, sql), v.State.UpkeepDone.RetainedSlots.Keys);
        return json == v.Cluster!.Status.Raw ? null : new Duty.WriteStatus(json); // HasKey implies an answer
    }
}
