using HaAgent.Core.Node;
using HaAgent.Core.Rules.EarlyTakeover;
using HaAgent.Core.State.Sync;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>
/// Publishes the leader's WAL and slot positions in <c>/status</c>, once per <c>loop_wait</c> if they have changed. A
/// new logical slot is published at once, because the replicas copy only published slots. So are the start and the end
/// of a pause.
/// </summary>
internal static class StatusRecordTask
{
    /// <summary>Keeps a failing write from being repeated in a tight loop.</summary>
    private static readonly TimeSpan MinWriteInterval = TimeSpan.FromMilliseconds(250);

    public static HousekeepingTask? GetIfDue(NodeView view)
    {
        if (!view.HoldsLock() || view.Job is not null)
        {
            return null;
        }

        var stored = view.Cluster!.Status; // A leader key implies that the DCS was read.
        var pause = GetPause(view, stored.Paused);
        var json = GetPositionsIfDue(view);
        if (json is null ? pause != stored.Paused : pause?.Name == view.Self)
        {
            json = StatusRecord.WithPause(json ?? stored.Raw, pause);
        }

        return json is null || json == stored.Raw ? null : new HousekeepingTask.WriteStatus(json);
    }

    /// <summary>Returns the value of <see cref="ClusterStatus.Paused"/> that this leader must publish.</summary>
    /// <remarks>The record of another member remains until this node publishes the positions of a primary.</remarks>
    private static PausedLeader? GetPause(NodeView view, PausedLeader? stored)
    {
        if (!view.IsPaused())
        {
            return stored?.Name == view.Self ? null : stored;
        }

        if (!view.MayBeWritable())
        {
            return stored;
        }

        var commitsWait =
            view.Sql() is { InRecovery: false } sql
            && EarlyTakeoverPolicy.FindCommitObstacle(view, sql, view.Cluster!.Sync) is null;
        return new PausedLeader(view.Self, commitsWait);
    }

    /// <summary>Returns the JSON with the current positions; null if none are known or the write is not due.</summary>
    private static string? GetPositionsIfDue(NodeView view)
    {
        if (view.Sql() is not { Position.IsKnown: true } sql)
        {
            return null;
        }

        if (sql.InRecovery && !view.IsStandbyLeader())
        {
            return null;
        }

        var writtenAt = view.State.Housekeeping.StatusWrittenAt;
        var isUrgent = writtenAt is { } at && view.At >= at + MinWriteInterval && HasUnpublishedLogicalSlot(view, sql);
        if (!isUrgent && !MemberRecordTask.IsPeriodicWorkDue(view, writtenAt))
        {
            return null;
        }

        // Never publish a lower position than /status already shows for this node on the same timeline. If the position
        // has moved backward, this primary has lost WAL, and the old value must remain as evidence.
        var cluster = view.Cluster!; // A leader key implies that the DCS was read.
        var timeline = sql.InRecovery ? Timeline.Unknown : sql.Timeline;
        var isSameTimeline = timeline.IsKnown && cluster.Status.Timeline == timeline;
        if (isSameTimeline && cluster.Status.Flushed.GetValueOrDefault(view.Self.Value) > sql.Position)
        {
            return null;
        }

        var flushed = GetFlushedLsns(view, sql, cluster, isSameTimeline ? cluster.Status.Flushed : []);
        var retained = view.State.Housekeeping.RetainedSlots.Keys;
        return StatusRecord.Write(
            sql.Position,
            SlotPositions.GetPublished(view, sql),
            retained,
            timeline,
            flushed,
            view.Site ?? cluster.Status.CurrentSite,
            new ServerAddress(view.Self, cluster.LeaderMember?.ConnUrl)
        );
    }

    private static bool HasUnpublishedLogicalSlot(NodeView view, SqlReading.Answered sql) =>
        sql
            .Slots.Where(slot => !slot.IsPhysical && !slot.IsFailover && slot.ConfirmedFlush.IsKnown)
            .Any(slot =>
                view.Settings.PermanentSlots.Any(slot.Matches)
                && view.Cluster?.Status.Slots.ContainsKey(slot.Name) == false
            );

    /// <summary>
    /// Returns the highest LSN that each member has flushed. An entry remains after the member disconnects.
    /// </summary>
    private static Dictionary<string, Lsn> GetFlushedLsns(
        NodeView view,
        SqlReading.Answered sql,
        ClusterState cluster,
        IEnumerable<KeyValuePair<string, Lsn>> previous
    )
    {
        var flushed = new Dictionary<string, Lsn>(previous, StringComparer.Ordinal);
        if (sql.InRecovery)
        {
            return flushed;
        }

        RecordIfHigher(view.Self.Value, sql.Flushed);
        foreach (
            var name in cluster.Members.Where(member => member.Name != view.Self).Select(member => member.Name.Value)
        )
        {
            if (
                StandbyTrust.GetSenders(sql, name) is [var sender]
                && StandbyTrust.FindMismatch(sql, name, view.Settings.UseSlots) is null
            )
            {
                RecordIfHigher(name, Lsn.Min(sender.Flushed, sql.Flushed));
            }
        }

        return flushed;

        void RecordIfHigher(string name, Lsn position)
        {
            if (position.IsKnownRecordEnd && position > flushed.GetValueOrDefault(name))
            {
                flushed[name] = position;
            }
        }
    }
}
