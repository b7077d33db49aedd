namespace HaAgent.Hosting.AgentProcess;

/// <summary>The exit codes of <c>haagent</c>, apart from those that the HA loop returns.</summary>
internal static class ExitCodes
{
    /// <summary>The configuration is invalid, or another agent uses this member's name.</summary>
    public const int ConfigurationError = 1;

    /// <summary>The command line is invalid.</summary>
    public const int UsageError = 2;

    /// <summary>The agent shut down normally, but its last log records could not be written.</summary>
    public const int LogIncomplete = 5;
}
