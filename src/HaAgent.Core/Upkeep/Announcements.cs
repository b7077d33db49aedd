using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Upkeep;

/// <summary>What is news to the operator's scripts: what they were told, against what is. Pure.</summary>
internal static class Announcements
{
    /// <returns>What they know from now on, and what is to be told for it; null: nothing.</returns>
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

        // An address may still be here on the word of an agent that hung until the guard ended its primary.
        told ??= v.Guard.HadFired ? AnnouncedRole.ByAnEarlierAgent : null;
        if (v.Sql() is { } sql && v.Postgres.Process is ServerProcess.Running { Pid: var pid })
        {
            // Addresses are moved on the word that this is the primary: not for one that is about to be fenced.
            return sql.InRecovery
                    ? Up(told, IsStandbyLeader(v, told) ? PostgresRole.StandbyLeader : PostgresRole.Replica, pid)
                : v.MayStillLead() ? Up(told, PostgresRole.Primary, pid)
                : (told, null);
        }

        return told is null or { Pid: 0 } || v.Running() ? (told, null) : Down(v, told);
    }

    /// <summary>A reload that a new role brings with it is no news of its own.</summary>
    /// <param name="before">What the server had been told to be.</param>
    public static Callback? OfReload(AppliedConfiguration? before, AppliedConfiguration applied, AnnouncedRole? told) =>
        before?.Pid == applied.Pid && before.AsPrimary == applied.AsPrimary && told?.Pid == applied.Pid
            ? new(CallbackKind.OnReload, told.Role)
            : null;

    /// <summary>An outage of the store changes nothing for who follows the remote primary.</summary>
    private static bool IsStandbyLeader(NodeView v, AnnouncedRole? told) =>
        v.StoreIsSilent() ? told?.Role == PostgresRole.StandbyLeader : v.LeadsStandbyCluster();

    private static (AnnouncedRole? Announced, Callback? News) Up(AnnouncedRole? told, PostgresRole role, int pid)
    {
        if (told?.Role == role && told.Pid == pid)
        {
            return (told, null);
        }

        var kind =
            told is not null && told.Role != role ? CallbackKind.OnRoleChange
            : told is { InRestart: true } ? CallbackKind.OnRestart
            : CallbackKind.OnStart;
        return (new(role, pid), new(kind, role));
    }

    private static (AnnouncedRole? Announced, Callback? News) Down(NodeView v, AnnouncedRole told)
    {
        if (told.InRestart)
        {
            return (told, null);
        }

        if (v.State.Server.WasStoppedByAgent || v.Guard.Fired)
        {
            return (told with { Pid = 0 }, new(CallbackKind.OnStop, told.Role));
        }

        // It died by itself, and may be a primary again in a moment; without the key it is none any more.
        return told.Role == PostgresRole.Primary && !v.HasLease() && v.NothingComesUp() && !v.Paused()
            ? (new(PostgresRole.Demoted, 0), new(CallbackKind.OnRoleChange, PostgresRole.Demoted))
            : (told, null);
    }

    private static bool IsInRestart(NodeView v, AnnouncedRole told) =>
        v.State.Operation is Restart
        || (told.InRestart && v.Postgres.Process is ServerProcess.Running { Pid: var pid } && pid != told.Pid);
}
