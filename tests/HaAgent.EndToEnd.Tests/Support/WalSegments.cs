using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Support;

/// <summary>Makes a primary use up WAL segments.</summary>
internal static class WalSegments
{
    /// <summary>Switches to the next segment, which needs disk space unless an old one can be recycled.</summary>
    public static async Task SwitchAsync(TestNode primary)
    {
        // pg_switch_wal() does nothing if no WAL has been written since the last switch.
        await primary.QueryAsync("SELECT pg_logical_emit_message(true, '', '')");
        await primary.QueryAsync("SELECT pg_switch_wal()");
    }
}
