using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Rules;
using HaAgent.Core.Server;

namespace HaAgent.Core.Upkeep;

/// <summary>
/// Keeps PostgreSQL's configuration and recovery settings consistent with the settings and the current leader.
/// </summary>
internal static class ConfigurationDuty
{
    public static Duty? Due(NodeView v)
    {
        var isBlockedByJob = v.Job is not null && !WaitsForAStandby(v);
        var isChangingRole =
            v.State.Server.IsBeingFenced || v.State.Operation is Switchover || v.State.Server.IsPromotionIssued;
        if (isBlockedByJob || isChangingRole || v.Postgres.Process is not ServerProcess.Running server)
        {
            return null;
        }

        if (v.Sql() is not { } sql)
        {
            // A standby that was started without an upstream server may need WAL before it accepts connections.
            return v.IsStartingStandby() && v.LeaderIsAnother() && v.Upstream() is { } upstream
                ? Apply(
                    v,
                    new AppliedConfiguration(server.Pid, AsPrimary: false, upstream, v.Settings.Serial, Starting: true)
                )
                : null;
        }

        if (v.Job is not null)
        {
            return null;
        }

        if (!sql.InRecovery)
        {
            return Apply(v, new AppliedConfiguration(server.Pid, AsPrimary: true, Follow: null, v.Settings.Serial));
        }

        var isUpstreamUnknown = v.StoreIsSilent() || (v.Unlocked() && v.State.Server.Applied is null);
        return isUpstreamUnknown || Repair.MustCompareFirst(v)
            ? null
            : Apply(v, new AppliedConfiguration(server.Pid, AsPrimary: false, Known(v), v.Settings.Serial));
    }

    private static Duty.Apply? Apply(NodeView v, AppliedConfiguration wanted) =>
        wanted == v.State.Server.Applied
            ? null
            : new Duty.Apply(
                new ApplyPlan(
                    wanted.AsPrimary,
                    wanted.Follow,
                    Force: v.State.Server.ReloadsTold != v.Settings.Reloads,
                    wanted.Starting
                ),
                wanted
            );

    /// <summary>
    /// Chooses the server to stream from. A switchover candidate keeps its current upstream, because reconnecting would
    /// delay the promotion. So does any replica while there is no leader or the leader's member key is missing.
    /// </summary>
    private static Upstream? Known(NodeView v)
    {
        var told = v.Settings.Tags.NoStream || v.HasTwinTimeline() ? null : v.State.Server.Applied?.Follow;
        var wanted = v.LeaderIsAnother() || v.LeadsStandbyCluster() ? v.Upstream() : null;

        // A candidate that has just started has no upstream yet.
        return v.RequestNamesMe() ? told ?? wanted : wanted ?? told;
    }

    /// <summary>
    /// Whether the running job is only waiting for a standby to start. The standby may need a different upstream server
    /// to finish starting.
    /// </summary>
    private static bool WaitsForAStandby(NodeView v) =>
        v.Job is { Spec: JobSpec.StartReplica or JobSpec.BaseBackup } && v.IsStartingUp();
}
