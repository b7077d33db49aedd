namespace HaAgent.Ctl;

/// <summary>Adds ANSI colors to text.</summary>
internal static class Colour
{
    /// <summary>
    /// Whether the output is a terminal that supports colors and <c>NO_COLOR</c> is not set (see no-color.org).
    /// </summary>
    public static bool IsWanted(Terminal terminal, Func<string, string?> variable) =>
        terminal.OutputIsTerminal && string.IsNullOrEmpty(variable("NO_COLOR")) && variable("TERM") != "dumb";

    /// <summary>Colors a member's state: none if it is healthy, red if it is down, and yellow otherwise.</summary>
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
