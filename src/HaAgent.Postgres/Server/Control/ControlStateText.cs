using HaAgent.Model.Server;

namespace HaAgent.Postgres.Server.Control;

/// <summary>Converts the cluster state of the control file to the text that <c>pg_controldata</c> prints.</summary>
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
