using System.ComponentModel;
using System.Diagnostics;
using HaAgent.Guard;

namespace HaAgent.Guarding;

/// <summary>Starts a guard: the small program beside this one, or this program itself with the argument <c>guard</c>.</summary>
/// <param name="agent">The agent's program; null: the running one.</param>
internal sealed class GuardStart(ILogger log, string? agent = null)
{
    /// <summary>The small program has the agent's name with this ending.</summary>
    private const string SmallOne = "-guard";

    /// <summary>Where a runtime that is not part of the program is found.</summary>
    private const string Runtime = "DOTNET_ROOT";

    /// <summary>Variables that are for the agent only: those of systemd, and those that change its runtime.</summary>
    private static readonly string[] NotInherited = ["NOTIFY_SOCKET", "WATCHDOG_", "DOTNET_"];

    private static readonly TimeSpan ShowsItselfWithin = TimeSpan.FromSeconds(1);

    private bool _isItself;

    /// <summary>
    /// The program that was started last cannot watch. Its file may be from another version, or may not run here. So the other one of the two is
    /// tried next.
    /// </summary>
    public void TakeTheOther() => _isItself = !_isItself;

    /// <summary>Null when it could not be started; the log says why.</summary>
    public GuardProcess? Start(string wordFile)
    {
        if ((agent ?? Environment.ProcessPath) is not { } program)
        {
            GuardLog.NotStarted(log, "the path of the running program is not known");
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

        // It allocates nothing while it watches. With a small heap it has little memory to lock.
        start.Environment["DOTNET_GCHeapHardLimit"] = "1000000";
        try
        {
            if (Hold(start, wordFile) is { } guard)
            {
                return guard;
            }

            GuardLog.NotStarted(log, "it did not come up");
        }
        catch (Win32Exception e)
        {
            GuardLog.NotStarted(log, e.Message);
        }

        TakeTheOther();
        return null;
    }

    /// <summary>For a moment a new process has no command line yet, but a guard is recognised by its command line.</summary>
    private static GuardProcess? Hold(ProcessStartInfo start, string wordFile)
    {
        using var process = Process.Start(start)!; // null is for documents that a running program opens
        GuardProcess? guard = null;
        SpinWait.SpinUntil(
            () => (guard = GuardProcess.TryHold(process.Id, wordFile)) is not null || process.HasExited,
            ShowsItselfWithin
        );
        if (guard is null)
        {
            process.Kill(); // if it starts late, it would take the word from the next guard
        }

        return guard;
    }

    private static bool IsAgentsOwn(string variable) =>
        Array.Exists(NotInherited, name => variable.StartsWith(name, StringComparison.Ordinal))
        && !variable.StartsWith(Runtime, StringComparison.Ordinal);
}
