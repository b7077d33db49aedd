using System.Collections.Immutable;

namespace HaAgent.Simulation.Scenarios;

/// <summary>A scripted failure scenario. docs/develop/simulation.md describes the language.</summary>
/// <param name="Title">The first comment line.</param>
/// <param name="Steps">
/// The lines that start with a keyword, such as <c>given</c> or <c>when</c>, with their line numbers.
/// </param>
internal sealed record Scenario(string Title, ImmutableArray<(int Line, string Text)> Steps)
{
    private static readonly string[] Keywords = ["given ", "excuse ", "let ", "when ", "then "];

    /// <summary>
    /// Parses a scenario. A line that starts with <c>#</c> is a comment, and an indented line continues the previous
    /// step.
    /// </summary>
    /// <exception cref="FormatException">A line is neither a step, a comment nor empty.</exception>
    public static Scenario Parse(string text)
    {
        var title = "";
        var steps = ImmutableArray.CreateBuilder<(int Line, string Text)>();
        var lineNumber = 0;
        foreach (var raw in text.ReplaceLineEndings("\n").Split('\n'))
        {
            lineNumber++;
            var line = raw.TrimEnd();
            if (line.StartsWith('#'))
            {
                title = title.Length == 0 ? line.TrimStart('#', ' ') : title;
            }
            else if (line.StartsWith(' ') && steps.Count > 0)
            {
                steps[^1] = (steps[^1].Line, $"{steps[^1].Text} {line.Trim()}");
            }
            else if (Array.Exists(Keywords, keyword => line.StartsWith(keyword, StringComparison.Ordinal)))
            {
                steps.Add((lineNumber, line));
            }
            else if (line.Length > 0)
            {
                throw new FormatException($"line {lineNumber} is not a step: {line}");
            }
        }

        return new(title, steps.ToImmutable());
    }
}

/// <summary>A step of a scenario failed or is invalid.</summary>
internal sealed class ScenarioException(string message) : Exception(message);
