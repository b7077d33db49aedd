using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Upkeep;

/// <summary>
/// Decides which callback is due by comparing the server's state with the state last reported to callbacks.
/// </summary>
internal static class Announcements
{
    /// <summary>Evaluates a new view.</summary>
    /// <returns>The state that callbacks know afterward, and the callback to run, if any.</returns>
    public static (AnnouncedRole? Announced, Callback? News) After(NodeView v)
    {
        var told = v.State.UpkeepDone.AnnouncedRole is { } known
            ? known with
            {
                InRestart = IsInRestart(v, known),
            }
            : null;
        if (v.State.Operation is Bootstrap)
        {
            return (told, null);
        }

        // The previous agent may have hung until the lease guard stopped its primary. Its callbacks may have left a
        // virtual IP address on this host.
        told ??= v.Guard.HadFired ? AnnouncedRole.ByAnEarlierAgent : null;
        if (v.Sql() is { } sql && v.Postgres.Process is ServerProcess.Running { Pid: var pid })
        {
            if (sql.InRecovery)
            {
                return Up(told, IsStandbyLeader(v, told) ? PostgresRole.StandbyLeader : PostgresRole.Replica, pid);
            }

            // Callbacks move virtual IP addresses to the primary, so do not report one that is about to be fenced.
            return v.MayStillLead() ? Up(told, PostgresRole.Primary, pid) : (told, null);
        }

        return told is null or { Pid: 0 } || v.Running() ? (told, null) : Down(v, told);
    }

    /// <summary>
    /// Returns the <c>on_reload</c> callback, or null if the reload was part of a start or a role change.
    /// </summary>
    /// <param name="before">The configuration that was applied before the reload.</param>
    public static Callback? OfReload(AppliedConfiguration? before, AppliedConfiguration applied, AnnouncedRole? told) =>
        before?.Pid == applied.Pid && before.AsPrimary == applied.AsPrimary && told?.Pid == applied.Pid
            ? new Callback(CallbackKind.OnReload, told.Role)
            : null;

    /// <summary>During a DCS outage, the last reported role is kept.</summary>
    private static bool IsStandbyLeader(NodeView v, AnnouncedRole? told) =>
        v.StoreIsSilent() ? told?.Role == PostgresRole.StandbyLeader : v.LeadsStandbyCluster();

    private static (AnnouncedRole? Announced, Callback? News) Up(AnnouncedRole? told, PostgresRole role, int pid)
    {
        if (told?.Role == role && told.Pid == pid)
        {
            return (told, null);
        }

        var kind = told switch
        {
            not null when told.Role != role => CallbackKind.OnRoleChange,
            { InRestart: true } => CallbackKind.OnRestart,
            _ => CallbackKind.OnStart,
        };
        return (new AnnouncedRole(role, pid), new Callback(kind, role));
    }

    private static (AnnouncedRole? Announced, Callback? News) Down(NodeView v, AnnouncedRole told)
    {
        if (told.InRestart)
        {
            return (told, null);
        }

        if (v.State.Server.WasStoppedByAgent || v.Guard.Fired)
        {
            return (told with { Pid = 0 }, new Callback(CallbackKind.OnStop, told.Role));
        }

        // A crashed primary may restart in a moment. Report a demotion only once this node has lost the leader lock.
        var hasLostLock = told.Role == PostgresRole.Primary && !v.HasLease();
        return hasLostLock && v.NothingComesUp() && !v.Paused()
            ? (
                new AnnouncedRole(PostgresRole.Demoted, 0),
                new Callback(CallbackKind.OnRoleChange, PostgresRole.Demoted)
            )
            : (told, null);
    }

    private static bool IsInRestart(NodeView v, AnnouncedRole told) =>
        v.State.Operation is Restart
        || (told.InRestart && v.Postgres.Process is ServerProcess.Running { Pid: var pid } && pid != told.Pid);
}
