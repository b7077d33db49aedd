using HaAgent.Core.Server;

namespace HaAgent.Postgres.Control;

/// <summary>Names a cluster state as <c>pg_controldata</c> does.</summary>
internal static class ControlStateText
{
    public static string Describe(this ControlState state) =>
        state switch
        {
            ControlState.StartingUp => "starting up",
            ControlState.ShutDown => "shut down",
            ControlState.ShutDownInRecovery => "shut down in recovery",
            ControlState.ShuttingDown => "shutting down",
            ControlState.InCrashRecovery => "in crash recovery",
            ControlState.InArchiveRecovery => "in archive recovery",
            ControlState.InProduction => "in production",
            _ => "unrecognized status code",
        };
}
