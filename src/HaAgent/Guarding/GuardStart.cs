using System.ComponentModel;
using System.Diagnostics;
using HaAgent.Guard;

namespace HaAgent.Guarding;

/// <summary>
/// Starts a lease guard process. Uses the small <c>haagent-guard</c> executable if it is installed beside the agent,
/// and otherwise <c>haagent guard</c>.
/// </summary>
/// <param name="agent">The path of the agent executable; null for the running process.</param>
internal sealed class GuardStart(ILogger log, string? agent = null)
{
    private const string SmallOne = "-guard";

    /// <summary>Locates the .NET runtime for a framework-dependent build, so the guard must inherit it.</summary>
    private const string Runtime = "DOTNET_ROOT";

    /// <summary>The guard must not inherit the systemd variables or the agent's .NET runtime settings.</summary>
    private static readonly string[] NotInherited = ["NOTIFY_SOCKET", "WATCHDOG_", "DOTNET_"];

    private static readonly TimeSpan ShowsItselfWithin = TimeSpan.FromSeconds(1);

    private bool _isItself;

    /// <summary>
    /// Makes the next start use the other of the two executables. Call it after a failed start: the file may belong to
    /// another version or may not run on this host.
    /// </summary>
    public void TakeTheOther() => _isItself = !_isItself;

    /// <summary>Starts a guard for the given deadline record.</summary>
    /// <returns>Null if the guard could not be started. The reason is logged.</returns>
    public GuardProcess? Start(string wordFile)
    {
        if ((agent ?? Environment.ProcessPath) is not { } program)
        {
            GuardLog.NotStarted(log, "the path of the agent executable is unknown");
            return null;
        }

        var small = program + SmallOne;
        var start = new ProcessStartInfo(_isItself || !File.Exists(small) ? program : small, ["guard", wordFile])
        {
            UseShellExecute = false,
        };
        foreach (var name in start.Environment.Keys.Where(IsAgentsOwn).ToList())
        {
            start.Environment.Remove(name);
        }

        // The guard does not allocate while it monitors, and a small heap limit (hexadecimal, 16 MiB) leaves it little
        // memory to lock.
        start.Environment["DOTNET_GCHeapHardLimit"] = "1000000";
        try
        {
            if (Hold(start, wordFile) is { } guard)
            {
                return guard;
            }

            GuardLog.NotStarted(log, "the process exited or did not start in time");
        }
        catch (Win32Exception e)
        {
            GuardLog.NotStarted(log, e.Message);
        }

        TakeTheOther();
        return null;
    }

    /// <summary>
    /// Starts the process and waits until it can be identified as a guard. A guard is identified by its command line,
    /// which is briefly empty in a new process.
    /// </summary>
    private static GuardProcess? Hold(ProcessStartInfo start, string wordFile)
    {
        using var process = Process.Start(start)!; // Null is returned only with UseShellExecute.
        GuardProcess? guard = null;
        SpinWait.SpinUntil(
            () => (guard = GuardProcess.TryHold(process.Id, wordFile)) is not null || process.HasExited,
            ShowsItselfWithin
        );
        if (guard is null)
        {
            // If the process came up late, it would take over the deadline record from the next guard.
            process.Kill();
        }

        return guard;
    }

    private static bool IsAgentsOwn(string variable) =>
        Array.Exists(NotInherited, name => variable.StartsWith(name, StringComparison.Ordinal))
        && !variable.StartsWith(Runtime, StringComparison.Ordinal);
}
