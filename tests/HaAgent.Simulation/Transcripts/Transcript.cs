using System.Collections.Immutable;

namespace HaAgent.Simulation.Transcripts;

/// <summary>A scripted failure scenario. docs/simulation.md describes the language.</summary>
/// <param name="Title">The first comment line.</param>
/// <param name="Steps">
/// The lines that start with <c>given</c>, <c>let</c>, <c>when</c> or <c>then</c>, with their line numbers.
/// </param>
internal sealed record Transcript(string Title, ImmutableArray<(int Line, string Text)> Steps)
{
    private static readonly string[] Verbs = ["given ", "let ", "when ", "then "];

    /// <summary>
    /// Parses a scenario. A line that starts with <c>#</c> is a comment, and an indented line continues the previous
    /// step.
    /// </summary>
    /// <exception cref="FormatException">A line is neither a step, a comment nor empty.</exception>
    public static Transcript Parse(string text)
    {
        var title = "";
        var steps = ImmutableArray.CreateBuilder<(int Line, string Text)>();
        var number = 0;
        foreach (var raw in text.ReplaceLineEndings("\n").Split('\n'))
        {
            number++;
            var line = raw.TrimEnd();
            if (line.StartsWith('#'))
            {
                title = title.Length == 0 ? line.TrimStart('#', ' ') : title;
            }
            else if (line.StartsWith(' ') && steps.Count > 0)
            {
                steps[^1] = (steps[^1].Line, $"{steps[^1].Text} {line.Trim()}");
            }
            else if (Array.Exists(Verbs, verb => line.StartsWith(verb, StringComparison.Ordinal)))
            {
                steps.Add((number, line));
            }
            else if (line.Length > 0)
            {
                throw new FormatException($"line {number} is not a step: {line}");
            }
        }

        return new(title, steps.ToImmutable());
    }
}

/// <summary>A step of a scenario failed or is invalid.</summary>
internal sealed class TranscriptException(string message) : Exception(message);
