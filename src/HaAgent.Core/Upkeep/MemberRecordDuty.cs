using System.Text.RegularExpressions;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Upkeep;

/// <summary>
/// Publishes this node's member record: immediately if its state changes, and once per tick if only its LSNs change.
/// </summary>
internal static partial class MemberRecordDuty
{
    private static readonly TimeSpan MissingAgain = TimeSpan.FromSeconds(1);

    public static Duty? Due(NodeView v, NodeIdentity identity)
    {
        if (v.Cluster is not { } cluster)
        {
            return null;
        }

        var json = Json(v, identity);
        var missing =
            cluster.Find(v.Self) is not { } own
            || IsOverwritten(own)
            || (v.HasLease() && v.State.Leadership.LeaseId != 0 && own.LeaseId != v.State.Leadership.LeaseId);

        // The DCS client decides which lease the record is attached to, and may briefly disagree with the loop while
        // the key moves to a new lease. Limit the rewrites, or they would repeat without pause.
        missing &= v.State.UpkeepDone.MemberWrittenAt is not { } at || v.At >= at + MissingAgain;
        if (json == v.State.UpkeepDone.MemberWritten && !missing)
        {
            return null;
        }

        return
            missing || IsTime(v, v.State.UpkeepDone.MemberWrittenAt) || IsNews(v.State.UpkeepDone.MemberWritten, json)
            ? new Duty.WriteMember(json)
            : null;
    }

    public static string Json(NodeView v, NodeIdentity identity)
    {
        var state = PublishedState.State(v);
        var fields = new MemberRecordFields
        {
            ConnUrl = identity.ConnUrl,
            ApiUrl = v.Settings.ApiUrl ?? identity.ApiUrl,
            ProxyUrl = identity.ProxyUrl,
            State = state,
            Role = PublishedState.Role(v),
            CheckpointAfterPromoteMissing =
                v.HasLease()
                && (v.State.UpkeepDone.Checkpoint != CheckpointState.NotNeeded || v.State.Server.IsPromotionIssued),
            TagsJson = v.Settings.Tags.Json,
            PendingRestart = v.State.Server.PendingRestart,
            ScheduledRestart = v.State.ScheduledRestart,
            Pause = v.Settings.Pause,
            UsableLogicalSlots = SlotCopies.UsableHere(v),
            Copied = v.Postgres.Copied,
            Trouble = Trouble.Of(v),
            InvalidSettings = v.Settings.InvalidSettings,
            ReportsDcsRollback = v.State.Store.Rollback is not null,
            ClusterTimeline = v.State.Data.Record.HasNewerHistory ? default : v.State.Data.Record.ClusterTimeline,
            RollbackReports = v.HasLease() ? RollbackReports(v) : 0,
            IsDataUnverified = v.State.Data.Record.IsUnverified,
            ShortTtl = v.State.Store.ShortTimes.InForce ? v.Settings.Ttl : null,
        };
        return MemberRecordWriter.Write(IsMeasured(v, state) && v.Sql() is { } sql ? Measured(fields, sql) : fields);
    }

    /// <summary>Whether periodic work is due: at each tick, or if it has never run.</summary>
    public static bool IsTime(NodeView v, Instant? last) => v.IsTick || last is null;

    /// <summary>
    /// Whether something else wrote the key. An agent writes only readable records, and always with a lease.
    /// </summary>
    private static bool IsOverwritten(Member own) =>
        own.IsUnreadable || (own.LeaseId == 0 && own.KeyVersion != DcsVersion.Absent);

    private static int RollbackReports(NodeView v) =>
        v.Cluster?.Members.Count(member => member.ReportsDcsRollback && member.Name != v.Self) ?? 0;

    private static bool IsMeasured(NodeView v, PostgresState state) =>
        state is PostgresState.Running or PostgresState.Restarting or PostgresState.Starting
        && v.Job is null or { Spec: Server.JobSpec.Promote or Server.JobSpec.Compare };

    private static MemberRecordFields Measured(MemberRecordFields fields, SqlReading.Answered sql) =>
        fields with
        {
            XlogLocation = sql.Position,
            ReplayLsn = sql.InRecovery ? sql.Replayed : Lsn.Unknown,
            ReceiveLsn = sql.InRecovery ? sql.Received : Lsn.Unknown,
            ReplicationState = sql.InRecovery ? sql.ReplicationState : null,
            Timeline = sql.Timeline,
        };

    // LSNs change with every commit, so they do not justify an immediate write.
    private static bool IsNews(string? before, string json) =>
        before is null || Positions().Replace(before, "") != Positions().Replace(json, "");

    [GeneratedRegex("\"(?:xlog_location|replay_lsn|receive_lsn|copied_bytes)\":[0-9]+,?")]
    private static partial Regex Positions();
}
