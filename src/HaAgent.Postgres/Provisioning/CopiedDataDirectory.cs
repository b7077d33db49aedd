using HaAgent.Postgres.Control;
using HaAgent.Postgres.Runtime;

namespace HaAgent.Postgres.Provisioning;

/// <summary>
/// Prepares a data directory that was copied from another server for its first start. The caller removes the creation
/// marker.
/// </summary>
internal static class CopiedDataDirectory
{
    public static void PrepareForStart(ServerContext context)
    {
        context.Backups.AdaptAfterBaseBackup(context.Configuration, context.Warn);
        File.Delete(Path.Combine(context.DataDirectory, "promote"));
        SocketLocks.ClearDataDirectory(context.DataDirectory);
    }
}
