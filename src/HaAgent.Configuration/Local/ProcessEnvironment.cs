using System.Collections;
using System.Collections.Frozen;
using HaAgent.Platform.Linux;

namespace HaAgent.Configuration.Local;

/// <summary>
/// Captures the environment of the process, and identifies the variables that scripts must not inherit.
/// </summary>
public static class ProcessEnvironment
{
    /// <summary>
    /// Returns a copy of the environment. Call this method once, before any variable is removed from the process. A
    /// configuration reload uses the same copy.
    /// </summary>
    public static IReadOnlyDictionary<string, string> Capture() =>
        Environment
            .GetEnvironmentVariables()
            .Cast<DictionaryEntry>()
            .ToFrozenDictionary(entry => (string)entry.Key, entry => entry.Value as string ?? "");

    /// <summary>
    /// Initializes <see cref="Console"/> without switching the terminal to keypad mode. Call this method before any
    /// output, and while no other thread reads the environment. On a terminal, it starts the runtime's signal thread.
    /// </summary>
    /// <remarks>
    /// On its first use, <see cref="Console"/> sends the terminfo capability <c>keypad_xmit</c>, and it never resets
    /// that mode. Without <c>TERM</c>, it finds no capabilities, and these programs need none of them.
    /// </remarks>
    public static void InitializeConsole()
    {
        if (Console.IsInputRedirected && Console.IsOutputRedirected && Console.IsErrorRedirected)
        {
            return;
        }

        var terminalType = Environment.GetEnvironmentVariable("TERM");
        Environment.SetEnvironmentVariable("TERM", null);
        using var output = Console.OpenStandardOutput();
        output.Write([]);
        Environment.SetEnvironmentVariable("TERM", terminalType);
    }

    /// <summary>
    /// Returns the first element of the command line, or an empty string if it cannot be read. In contrast to
    /// <see cref="Environment.ProcessPath"/>, it can be a symbolic link such as <c>patroni</c>, or a relative path.
    /// </summary>
    public static string ReadInvokedPath() => OptionalRead.Text("/proc/self/cmdline")?.Split('\0')[0] ?? "";

    /// <summary>
    /// Returns whether a variable must be withheld from the operator's scripts. The agent's settings are withheld
    /// because they may contain passwords. Variables from systemd are withheld if they apply only to the agent's own
    /// process.
    /// </summary>
    public static bool IsAgentOnly(string name) =>
        name.StartsWith("PATRONI_", StringComparison.Ordinal)
        || name.StartsWith("HAAGENT_", StringComparison.Ordinal)
        || name is "NOTIFY_SOCKET" or "WATCHDOG_USEC" or "WATCHDOG_PID"
        || name is "LISTEN_FDS" or "LISTEN_PID" or "LISTEN_FDNAMES";
}
