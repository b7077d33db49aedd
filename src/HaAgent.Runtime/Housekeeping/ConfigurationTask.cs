using HaAgent.Core.Node;
using HaAgent.Core.Rules.Promotion;
using HaAgent.Core.Rules.Repair;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;

namespace HaAgent.Runtime.Housekeeping;

/// <summary>
/// Keeps PostgreSQL's configuration files, including the recovery settings, in line with the agent's settings and the
/// current leader.
/// </summary>
internal static class ConfigurationTask
{
    public static HousekeepingTask? GetIfDue(NodeView view)
    {
        var isBlockedByJob = view.Job is not null && !IsJobWaitingForStandby(view);
        var isChangingRole =
            view.State.Server.IsBeingFenced
            || view.State.Operation is Switchover
            || view.State.Server.IsPromotionIssued;
        if (isBlockedByJob || isChangingRole || view.Postgres.Process is not ServerProcess.Running server)
        {
            return null;
        }

        if (view.Sql() is not { } sql)
        {
            // A standby that was started without an upstream server may need WAL before it accepts connections. So
            // configure the upstream server although the standby cannot be queried yet.
            return view.IsStartingStandby() && view.HasOtherLeader() && view.GetUpstream() is { } upstream
                ? ApplyIfChanged(
                    view,
                    new AppliedConfiguration(
                        server.Pid,
                        AsPrimary: false,
                        upstream,
                        view.Settings.ConfigGeneration,
                        WasStarting: true
                    )
                )
                : null;
        }

        if (view.Job is not null)
        {
            return null;
        }

        if (!sql.InRecovery)
        {
            return ApplyIfChanged(
                view,
                new AppliedConfiguration(server.Pid, AsPrimary: true, Follow: null, view.Settings.ConfigGeneration)
            );
        }

        var isUpstreamUnknown =
            view.IsDcsUnavailable() || (view.IsLeaderless() && view.State.Server.AppliedConfiguration is null);
        return isUpstreamUnknown || RepairRules.MustCompareFirst(view) || PromotionDeadline.SkipsRecoveryCommands(view)
            ? null
            : ApplyIfChanged(
                view,
                new AppliedConfiguration(
                    server.Pid,
                    AsPrimary: false,
                    ChooseUpstream(view),
                    view.Settings.ConfigGeneration
                )
            );
    }

    private static HousekeepingTask.ApplyConfiguration? ApplyIfChanged(NodeView view, AppliedConfiguration wanted) =>
        wanted == view.State.Server.AppliedConfiguration
            ? null
            : new HousekeepingTask.ApplyConfiguration(
                new ApplyPlan(
                    wanted.AsPrimary,
                    wanted.Follow,
                    Force: view.State.Server.AppliedReloadCount != view.Settings.ReloadCount,
                    wanted.WasStarting
                )
                {
                    IsNewCluster = view.State.GetOwnTimelines().IsNewCluster,
                },
                wanted
            );

    /// <summary>
    /// Chooses the server to stream from. A switchover candidate keeps its current upstream, because reconnecting would
    /// delay the promotion. Other replicas keep their upstream only while there is no leader or the leader's member key
    /// is missing. Returns null if the replica must not stream or no upstream is known.
    /// </summary>
    private static Upstream? ChooseUpstream(NodeView view)
    {
        // A temporary upstream is not kept, because an election takes a streaming replica as a sign of a live primary.
        var applied = view.State.Server.AppliedConfiguration?.Follow;
        var mustDisconnect =
            view.Settings.Tags.NoStream || view.HasTimelineCollision() || applied is { IsTemporary: true };
        var current = mustDisconnect ? null : applied;
        var hasSource = view.HasOtherLeader() || view.IsStandbyLeader() || view.State.CatchUp is not null;
        var wanted = hasSource ? view.GetUpstream() : null;

        // A candidate that has just started has no upstream to keep, so it falls back to the wanted one.
        return view.IsRequestedCandidate() ? current ?? wanted : wanted ?? current;
    }

    /// <summary>
    /// Whether the running job is only waiting for the local server to start as a standby. The server may need a
    /// different upstream server to finish starting.
    /// </summary>
    private static bool IsJobWaitingForStandby(NodeView view) =>
        view.Job is { Spec: JobSpec.StartReplica or JobSpec.BaseBackup } && view.IsStartingUp();
}
