using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Rejoin;

/// <summary>
/// Prepares a data directory that was copied from another server for its first start. The caller removes the creation
/// marker.
/// </summary>
internal static class CopyEnd
{
    public static void Settle(ServerContext context)
    {
        context.Copies.TakeOverCopied(context.Configuration, context.Warn);
        File.Delete(Path.Combine(context.DataDirectory, "promote"));
        SocketLocks.ClearDataDirectory(context.DataDirectory);
    }
}
