namespace HaAgent.HostSetup.Local;

/// <summary>A refusal or a failure. The message names the remedy.</summary>
internal sealed class SetupException(string message) : Exception(message)
{
    /// <summary>Whether an error is a fault of the host or the cluster, and not of this program.</summary>
    public static bool IsExpected(Exception error) =>
        error is SetupException or IOException or UnauthorizedAccessException;
}
