namespace HaAgent.Ctl;

/// <summary>
/// Colours, and whether the output may have them: only on a screen that supports them, and if the operator allows it (no-color.org).
/// </summary>
internal static class Colour
{
    public static bool IsWanted(Terminal terminal, Func<string, string?> variable) =>
        terminal.OutputIsTerminal && string.IsNullOrEmpty(variable("NO_COLOR")) && variable("TERM") != "dumb";

    /// <summary>
    /// Colours a member's state in tables: healthy states are plain, states that change are yellow, and a member that is down is red.
    /// </summary>
    public static string OfState(string state) =>
        state switch
        {
            "running" or "streaming" or "" => state,
            "stopped" or "crashed" => Red(state),
            _ when state.EndsWith("failed", StringComparison.Ordinal) => Red(state),
            _ => Yellow(state),
        };

    public static string Red(string text) => Painted(text, "31");

    public static string Green(string text) => Painted(text, "32");

    public static string Yellow(string text) => Painted(text, "33");

    public static string Cyan(string text) => Painted(text, "36");

    public static string Bold(string text) => Painted(text, "1");

    private static string Painted(string text, string code) => $"\u001b[{code}m{text}\u001b[0m";
}
