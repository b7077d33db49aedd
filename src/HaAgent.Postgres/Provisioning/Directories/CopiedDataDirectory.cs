using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;

namespace HaAgent.Postgres.Provisioning.Directories;

/// <summary>
/// Prepares a data directory for its first start after the directory was copied from another server. Removes the
/// settings and files that apply only to that server.
/// </summary>
internal static class CopiedDataDirectory
{
    public static void PrepareForStart(ServerStorage context)
    {
        context.Backups.AdaptAfterBaseBackup(context.Configuration, context.Warn);
        File.Delete(Path.Combine(context.DataDirectory, "promote"));
        SocketLocks.RemoveFromDataDirectory(context.DataDirectory);
    }
}
