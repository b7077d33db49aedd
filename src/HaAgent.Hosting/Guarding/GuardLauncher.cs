using System.ComponentModel;
using HaAgent.Guard.Processes;
using HaAgent.Platform.Processes;

namespace HaAgent.Hosting.Guarding;

/// <summary>
/// Starts the lease guard, a separate process that stops PostgreSQL if the agent does not renew its lease in time. Uses
/// the small <c>haagent-guard</c> executable if it is installed beside the agent, and otherwise <c>haagent guard</c>.
/// </summary>
/// <param name="agentPath">The path of the agent executable, or null to use that of the current process.</param>
internal sealed class GuardLauncher(ILogger log, string? agentPath = null)
{
    private const string GuardExecutableSuffix = "-guard";

    /// <summary>
    /// The guard must inherit this variable, because a framework-dependent build finds the .NET runtime through it.
    /// </summary>
    private const string DotnetRootVariable = "DOTNET_ROOT";

    /// <summary>
    /// Environment variables that the guard must not inherit: those of systemd, and the .NET runtime settings.
    /// </summary>
    private static readonly string[] AgentOnlyVariablePrefixes = ["NOTIFY_SOCKET", "WATCHDOG_", "DOTNET_"];

    private static readonly TimeSpan CommandLineTimeout = TimeSpan.FromSeconds(1);

    private bool _useAgentExecutable;

    /// <summary>
    /// Switches between <c>haagent-guard</c> and <c>haagent guard</c> for the next start. Call this method after a
    /// failed start, because the executable that failed might belong to another version or be unable to run on this
    /// host.
    /// </summary>
    public void SwitchExecutable() => _useAgentExecutable = !_useAgentExecutable;

    /// <summary>
    /// Starts a guard that monitors the deadline record, the file in which the agent writes its deadline.
    /// </summary>
    /// <returns>The guard process, or null if it could not be started. The reason is logged.</returns>
    public GuardProcess? Start(string recordPath)
    {
        if ((agentPath ?? Environment.ProcessPath) is not { } agentExecutable)
        {
            GuardLog.StartFailed(log, "the path of the agent executable is unknown");
            return null;
        }

        var guardExecutable = agentExecutable + GuardExecutableSuffix;
        var program = _useAgentExecutable || !File.Exists(guardExecutable) ? agentExecutable : guardExecutable;
        var command = new Command(program, ["guard", recordPath])
        {
            // The guard locks its memory, so keep its heap small. The value is hexadecimal: 16 MiB.
            Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = "1000000" },
            IsWithheld = IsAgentOnlyVariable,
            InheritsOutput = true,
        };
        try
        {
            if (StartAndAttach(command, recordPath) is { } guard)
            {
                return guard;
            }

            GuardLog.StartFailed(log, "the process exited or did not start in time");
        }
        catch (Win32Exception e)
        {
            GuardLog.StartFailed(log, e.Message);
        }

        SwitchExecutable();
        return null;
    }

    /// <summary>
    /// Starts the process and waits until it can be identified as a guard. A guard is identified by its command line,
    /// which is briefly empty in a new process.
    /// </summary>
    private static GuardProcess? StartAndAttach(Command command, string recordPath)
    {
        using var process = ProcessRunner.Start(command);
        GuardProcess? guard = null;
        SpinWait.SpinUntil(
            () => (guard = GuardProcess.TryOpen(process.Id, recordPath)) is not null || process.HasExited,
            CommandLineTimeout
        );
        if (guard is null)
        {
            // Kill the process. If it finished starting later, it would take the deadline record over from the guard
            // that the caller starts next.
            process.Kill();
        }

        return guard;
    }

    private static bool IsAgentOnlyVariable(string variable) =>
        Array.Exists(AgentOnlyVariablePrefixes, name => variable.StartsWith(name, StringComparison.Ordinal))
        && !variable.StartsWith(DotnetRootVariable, StringComparison.Ordinal);
}
