using System.Text.RegularExpressions;
using HaAgent.Core.Node;
using HaAgent.Core.Rules.EarlyTakeover;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>
/// Publishes this node's member record in the DCS. A change of state is published immediately. If only the LSNs or the
/// base backup's progress have changed, the write waits for the next tick. A tick occurs once per <c>loop_wait</c>.
/// </summary>
internal static partial class MemberRecordTask
{
    private static readonly TimeSpan RewriteInterval = TimeSpan.FromSeconds(1);

    public static HousekeepingTask? GetIfDue(NodeView view, NodeIdentity identity)
    {
        if (view.Cluster is not { } cluster)
        {
            return null;
        }

        var json = BuildJson(view, identity);
        var own = cluster.FindMember(view.Self);
        var needsRewrite = own is null || IsOverwritten(own) || IsOnOtherLease(view, own);

        // The DCS client decides which lease the member key is attached to. While the key moves to a new lease, the
        // client and the event loop may briefly disagree about the lease ID. Rate-limit the rewrites, or they would
        // repeat in a tight loop.
        needsRewrite &= view.State.Housekeeping.MemberWrittenAt is not { } at || view.At >= at + RewriteInterval;
        if (json == view.State.Housekeeping.LastMemberJson && !needsRewrite)
        {
            return null;
        }

        var isDue =
            needsRewrite
            || IsPeriodicWorkDue(view, view.State.Housekeeping.MemberWrittenAt)
            || HasStateChanged(view.State.Housekeeping.LastMemberJson, json);
        return isDue ? new HousekeepingTask.WriteMember(json) : null;
    }

    /// <summary>Returns whether the leader's member key is attached to another lease than that of its lock.</summary>
    private static bool IsOnOtherLease(NodeView view, Member own)
    {
        var lease = view.State.Leadership.LeaseId;
        return view.HasLease() && !lease.IsNone && own.LeaseId != lease;
    }

    public static string BuildJson(NodeView view, NodeIdentity identity)
    {
        var state = PublishedState.GetState(view);
        var apiUrl = view.Settings.ApiUrl ?? identity.ApiUrl;
        var fields = new MemberRecordFields
        {
            ConnUrl = view.Postgres.ConnUrl ?? identity.ConnUrl,
            ApiUrl = apiUrl,

            // While the API is not listening, publish an empty key. A missing one would turn off key pinning.
            TlsKey = apiUrl.StartsWith("https:", StringComparison.Ordinal) ? view.Settings.ApiTlsKey ?? "" : null,
            ProxyUrl = view.Postgres.ProxyUrl,
            Site = identity.Site,
            WalKey = identity.WalKey,
            State = state,
            Role = PublishedState.GetRole(view),
            CheckpointAfterPromoteMissing =
                view.HasLease()
                && (
                    view.State.Housekeeping.Checkpoint != CheckpointState.NotNeeded
                    || view.State.Server.IsPromotionIssued
                ),
            TagsJson = view.Settings.Tags.Json,
            PendingRestart = view.State.Server.PendingRestart,
            ScheduledRestart = view.State.ScheduledRestart,
            Pause = view.Settings.Pause,
            UsableLogicalSlots = SlotCopies.GetUsableCopies(view),
            Slots = SlotCopies.GetPublished(view),
            SlotsInUse = view.State.Housekeeping.UnmanagedSlots.GetLogicalSlotsInUse(view),
            CopiedBytes = view.Postgres.CopiedBytes,
            Problem = NodeProblem.Describe(view),
            InvalidSettings = view.Settings.InvalidSettings,
            ReportsDcsRollback = view.State.Dcs.Rollback is not null,
            RememberedTimeline = view.State.Data.Record.HasNewerHistory
                ? default
                : view.State.Data.Record.RememberedTimeline,
            RollbackReports = view.HasLease() ? CountRollbackReports(view) : 0,
            HasLostStandbyConfig = view.State.Data.Record.HasLostStandbyConfig,
            IsDataUnverified = view.State.Data.Record.IsUnverified,
            IsExiting = view.State.IsShutdownRequested && !view.Settings.Pause,
            HasWriteFault = view.State.WriteHealth.HasFault,
            EarlyTakeover = EarlyTakeoverPolicy.GetStatus(view),
            StandbySlot = EarlyTakeoverPolicy.FindStandbySlot(view),
            ObservesTakeover = view.Settings.EarlyTakeover == EarlyTakeoverMode.Observe,
            ShortTtl = GetShortTtl(view),
            ShortTimingBlocker = view.Settings.ShortTiming is null
                ? default
                : view.State.Dcs.ShortTiming.BlockingMember,
        };
        return MemberRecord.Write(
            ShouldPublishPositions(view, state) && view.Sql() is { } sql ? WithPositions(fields, sql) : fields
        );
    }

    /// <summary>Returns true at each tick, and whenever the periodic work has not run yet.</summary>
    public static bool IsPeriodicWorkDue(NodeView view, Instant? lastRunAt) => view.IsTick || lastRunAt is null;

    /// <summary>
    /// Returns whether something other than an agent wrote this member's key. An agent writes only readable records,
    /// and always with a lease.
    /// </summary>
    private static bool IsOverwritten(Member own) =>
        own.IsUnreadable || (own.LeaseId.IsNone && own.KeyVersion != DcsVersion.Absent);

    /// <summary>
    /// Returns the short <c>ttl</c> to publish. While a reduction is postponed, the DCS client still requests the
    /// longer lease, and the other members must not assume a shorter one.
    /// </summary>
    private static TimeSpan? GetShortTtl(NodeView view)
    {
        var isPostponed = view.State.Leadership.DcsTiming is { } requested && requested.Ttl > view.Settings.Ttl;
        return view.State.Dcs.ShortTiming.IsActive && !isPostponed ? view.Settings.Ttl : null;
    }

    private static int CountRollbackReports(NodeView view) =>
        view.Cluster?.Members.Count(member => member.ReportsDcsRollback && member.Name != view.Self) ?? 0;

    private static bool ShouldPublishPositions(NodeView view, PostgresState state) =>
        state is PostgresState.Running or PostgresState.Restarting or PostgresState.Starting
        && view.Job is null or { Spec: JobSpec.ReplayWal or JobSpec.Promote or JobSpec.CheckDivergence };

    private static MemberRecordFields WithPositions(MemberRecordFields fields, SqlReading.Answered sql) =>
        fields with
        {
            XlogLocation = sql.Position,
            ReplayLsn = sql.InRecovery ? sql.Replayed : Lsn.Unknown,
            ReceiveLsn = sql.InRecovery ? sql.Received : Lsn.Unknown,
            ReplicationState = sql.InRecovery ? sql.ReplicationState : ReplicationState.None,
            Timeline = sql.Timeline,
            CheckpointerPid = sql.CheckpointerPid,
        };

    // LSNs change with every commit, so they do not justify an immediate write.
    private static bool HasStateChanged(string? before, string json) =>
        before is null || PositionsRegex().Replace(before, "") != PositionsRegex().Replace(json, "");

    [GeneratedRegex("\"(?:xlog_location|replay_lsn|receive_lsn|copied_bytes)\":[0-9]+,?")]
    private static partial Regex PositionsRegex();
}
