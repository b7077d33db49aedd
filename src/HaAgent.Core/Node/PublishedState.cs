using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Core.Node;

/// <summary>State and role as the member key, the REST API and the metrics tell them. Pure.</summary>
public static class PublishedState
{
    public static PostgresState State(NodeView v)
    {
        if (v.State.Operation?.StateToShow(v) is { } shown)
        {
            return shown;
        }

        if (v.Job is { } job)
        {
            switch (job.Spec)
            {
                case JobSpec.Bootstrap when !v.Running():
                    return PostgresState.InitializingNewCluster;
                case JobSpec.BaseBackup when !v.Running():
                    return PostgresState.CreatingReplica;
                case JobSpec.StartReplica when v.HasLeftHistory() || MayHoldLostRows(v):
                    return PostgresState.Starting;
                case JobSpec.Bootstrap or JobSpec.BaseBackup or JobSpec.StartPrimary or JobSpec.StartReplica:
                    return v.Sql() is null ? PostgresState.Starting : PostgresState.Running;
                case JobSpec.StopForHandOver { } when job.Phase == "stopping":
                case JobSpec.Stop or JobSpec.CopySlots:
                    return PostgresState.Stopping;
            }
        }

        return v.Running() ? WhileRunning(v) : WhileStopped(v);
    }

    public static PostgresRole Role(NodeView v)
    {
        if (v.Postgres.Directory is DataDirectory.Empty or DataDirectory.Foreign)
        {
            return v.Sql() is { InRecovery: false } ? PostgresRole.Primary : PostgresRole.Uninitialized;
        }

        if (v.State.Operation?.RoleToShow(v) is { } shown)
        {
            return shown;
        }

        if (!v.Running())
        {
            return v.Directory() is { HasStandbySignal: true } ? PostgresRole.Replica
                : v.HasLease() && !v.LeadsStandbyCluster() ? PostgresRole.Primary
                : PostgresRole.Demoted;
        }

        return v.Sql() switch
        {
            { InRecovery: false } => PostgresRole.Primary,
            { } when v.State.Server.IsPromotionIssued => PostgresRole.Promoted,
            { } => v.LeadsStandbyCluster() ? PostgresRole.StandbyLeader : PostgresRole.Replica,
            null => v.State.Server.Role == LocalRole.Primary ? PostgresRole.Primary : PostgresRole.Replica,
        };
    }

    private static PostgresState WhileRunning(NodeView v) =>
        v.State.Server.IsBeingFenced || v.State.Operation?.DownSince is not null ? PostgresState.Stopping
        : v.IsStartingUp() || (v.Sql() is null && !v.State.Server.HasAnswered) ? PostgresState.Starting
        : v.IsReplica() && v.HasLeftHistory() ? PostgresState.Diverged
        : v.IsReplica() && MayHoldLostRows(v) ? PostgresState.Starting
        : PostgresState.Running;

    /// <summary>A former primary gets no readers before it streams from its successor, or was compared with it.</summary>
    internal static bool MayHoldLostRows(NodeView v) => IsUncheckedFormerPrimary(v) && v.LeaderIsRunningPrimary();

    /// <summary>The same holds as soon as the successor has the leader key, because it takes writes before it has published that.</summary>
    /// <remarks>The state stays <c>running</c> during this time. The successor may still fail, and then the others must count on this server.</remarks>
    internal static bool RefusesReaders(NodeView v) =>
        IsUncheckedFormerPrimary(v) && v.LeaderIsAnother() && v.Remote() is null;

    private static bool IsUncheckedFormerPrimary(NodeView v) =>
        v.State.Lineage is { State: RewindState.CheckDue, MayHaveOwnRows: true } && !v.Paused();

    private static PostgresState WhileStopped(NodeView v) =>
        v.State.Server.StartFailed is not null ? PostgresState.StartFailed
        : v.State.Server.WasStoppedByAgent
        || v.State.Operation?.DownSince is not null
        || !v.State.Server.HasAnswered
        || HasEndedCleanly(v)
            ? PostgresState.Stopped
        : PostgresState.Crashed;

    /// <summary>Whoever stopped it: the last thing that a server does is to note its orderly end in the control file.</summary>
    private static bool HasEndedCleanly(NodeView v) =>
        v.Directory() is { State: ControlState.ShutDown or ControlState.ShutDownInRecovery };
}
