namespace HaAgent.Ctl.Interaction;

/// <summary>Adds ANSI colors to text.</summary>
internal static class AnsiColor
{
    /// <summary>
    /// Whether the output is a terminal that supports colors and <c>NO_COLOR</c> is not set (see no-color.org).
    /// </summary>
    public static bool IsEnabled(Terminal terminal, Func<string, string?> getVariable) =>
        terminal.OutputIsTerminal && string.IsNullOrEmpty(getVariable("NO_COLOR")) && getVariable("TERM") != "dumb";

    /// <summary>
    /// Colors a member's state. A healthy state stays uncolored, a stopped or failed state is red, and any other state
    /// is yellow.
    /// </summary>
    public static string HighlightState(string state) =>
        state switch
        {
            "running" or "streaming" or "" => state,
            "stopped" or "crashed" => Red(state),
            _ when state.EndsWith("failed", StringComparison.Ordinal) => Red(state),
            _ => Yellow(state),
        };

    public static string Red(string text) => Apply(text, "31");

    public static string Green(string text) => Apply(text, "32");

    public static string Yellow(string text) => Apply(text, "33");

    public static string Cyan(string text) => Apply(text, "36");

    public static string Bold(string text) => Apply(text, "1");

    private static string Apply(string text, string code) => $"\u001b[{code}m{text}\u001b[0m";
}
