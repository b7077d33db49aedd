using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Rules;
using HaAgent.Core.Server;

namespace HaAgent.Core.Upkeep;

/// <summary>Configuration files and recovery settings follow the settings and the leader.</summary>
internal static class ConfigurationDuty
{
    public static Duty? Due(NodeView v)
    {
        if (
            !(v.Job is null || WaitsForAStandby(v))
            || v.State.Server.IsBeingFenced
            || v.State.Operation is Switchover
            || v.Postgres.Process is not ServerProcess.Running server
            || v.State.Server.IsPromotionIssued
        )
        {
            return null;
        }

        return v.Sql() switch
        {
            { } when v.Job is not null => null,
            { InRecovery: false } => Apply(v, new(server.Pid, AsPrimary: true, Follow: null, v.Settings.Serial)),
            { }
                when !v.StoreIsSilent()
                    && !(v.Unlocked() && v.State.Server.Applied is null)
                    && !Repair.MustCompareFirst(v) => Apply(
                v,
                new(server.Pid, AsPrimary: false, Known(v), v.Settings.Serial)
            ),

            // Started while nobody could tell whom to follow, it may need that node's WAL before it takes a connection.
            null when v.IsStartingStandby() && v.LeaderIsAnother() && v.Upstream() is { } upstream => Apply(
                v,
                new(server.Pid, AsPrimary: false, upstream, v.Settings.Serial, Starting: true)
            ),
            _ => null,
        };
    }

    private static Duty.Apply? Apply(NodeView v, AppliedConfiguration wanted) =>
        wanted == v.State.Server.Applied
            ? null
            : new(
                new ApplyPlan(
                    wanted.AsPrimary,
                    wanted.Follow,
                    Force: v.State.Server.ReloadsTold != v.Settings.Reloads,
                    wanted.Starting
                ),
                wanted
            );

    /// <summary>
    /// A candidate of a hand-over, and anybody while nobody leads, keeps what it has: changing it would cost the moment that counts. So
    /// does everybody while the leader's own record is missing for a moment.
    /// </summary>
    private static Upstream? Known(NodeView v)
    {
        var told = v.Settings.Tags.NoStream || v.HasTwinTimeline() ? null : v.State.Server.Applied?.Follow;
        var wanted = v.LeaderIsAnother() || v.LeadsStandbyCluster() ? v.Upstream() : null;
        return v.RequestNamesMe() ? told ?? wanted : wanted ?? told; // a candidate that has just started was told nothing yet
    }

    /// <summary>A start only waits by then for what may never come from whom it was told to follow.</summary>
    private static bool WaitsForAStandby(NodeView v) =>
        v.Job is { Spec: JobSpec.StartReplica or JobSpec.BaseBackup } && v.IsStartingUp();
}
