using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Model.Settings;
using YamlDotNet.Core;

namespace HaAgent.Configuration.Yaml;

/// <summary>Parses YAML 1.1 with the safe schema into JSON nodes, preserving the order of keys.</summary>
/// <remarks>
/// Dates, infinities and binary data have no JSON type and remain strings. Each alias becomes a copy of the anchored
/// node. The parser uses YamlDotNet's event stream and needs no reflection.
/// </remarks>
public static class Yaml11
{
    // These limits are needed because aliases can expand a short text exponentially.
    internal const int MaxDepth = 60;
    internal const int MaxNodes = 200_000;
    internal const int MaxCharacters = 16 * 1024 * 1024;

    /// <summary>Called when a top-level key replaces an earlier one.</summary>
    /// <param name="line">The line of the later key.</param>
    public delegate void ReplacedSection(string key, JsonNode? earlier, JsonNode? later, long line);

    /// <summary>Parses one YAML document, and refuses its <see cref="YamlDocument.Mistakes"/>.</summary>
    /// <param name="text">The document, which may be empty.</param>
    /// <param name="source">The name of the file or the environment variable, for error messages.</param>
    /// <returns>The root node; null for an empty document and for <c>null</c>.</returns>
    /// <exception cref="ConfigurationException">
    /// The YAML is malformed or has a mistake. The message contains the source and the line.
    /// </exception>
    public static JsonNode? Parse(string text, string source)
    {
        var document = Read(text, source);
        ConfigurationException.ThrowIfAny(document.Mistakes);
        return document.Root;
    }

    /// <summary>Like <see cref="Parse"/>, but returns the mistakes. The last value of a repeated key applies.</summary>
    /// <exception cref="ConfigurationException">
    /// The YAML is malformed. The message contains the source, line and column.
    /// </exception>
    public static YamlDocument Read(string text, string source, ReplacedSection? onReplacedSection = null)
    {
        text = text.TrimStart('\ufeff');
        RequirePrintable(text, source);
        var scanner = new Scanner(new StringReader(text), skipComments: true);
        var events = new Parser(scanner);
        try
        {
            var mistakes = new YamlMistakes(text, source);
            var (root, places) = new YamlReader(events, mistakes, onReplacedSection).ReadDocument();
            return new(source, root, mistakes.Messages) { Places = places, Text = text };
        }
        catch (SyntaxErrorException) when (text.ElementAtOrDefault((int)scanner.CurrentPosition.Index) == '\t')
        {
            // For a tab, the exception has either no position or that of the preceding value.
            throw CreateSyntaxError(source, scanner.CurrentPosition, "a tab is not allowed here. Indent with spaces.");
        }
        catch (YamlException error)
        {
            var causes = FindTab(text, error.Start) + PastedText.FindCause(text);
            throw CreateSyntaxError(source, error.Start, NormalizeMessage(error.Message) + causes);
        }
        catch (Exception error)
            when (error is InvalidOperationException or ArgumentException or FormatException or OverflowException)
        {
            // YamlDotNet throws these for some malformed input, such as an unclosed bracket.
            var problem = "malformed YAML after this point." + PastedText.FindCause(text);
            throw CreateSyntaxError(source, events.Current?.End ?? Mark.Empty, problem);
        }
    }

    /// <summary>
    /// Rejects control characters other than tabs and line breaks. Such characters are never intended, and YamlDotNet
    /// treats some of them as the end of the input.
    /// </summary>
    private static void RequirePrintable(string text, string source)
    {
        var line = 1;
        var column = 1;
        foreach (var c in text.EnumerateRunes())
        {
            if (!IsPrintable(c) && c.Value is not ('\t' or '\r' or 0xFEFF))
            {
                throw new ConfigurationException(
                    $"{source}, line {line}, column {column}: control character U+{c.Value:X4} is not allowed here."
                );
            }

            if (c.Value == '\n')
            {
                line++;
                column = 1;
            }
            else
            {
                column++;
            }
        }
    }

    private static ConfigurationException CreateSyntaxError(string source, Mark position, string problem) =>
        new($"{source}, line {Math.Max(position.Line, 1)}, column {Math.Max(position.Column, 1)}: {problem}");

    /// <summary>Returns a sentence that names the last tab-indented line up to an error, or "".</summary>
    /// <remarks>YamlDotNet accepts a tab that follows enough spaces, and then rejects a later, correct line.</remarks>
    private static string FindTab(string text, Mark error)
    {
        var lines = text.Split('\n').Take((int)error.Line).ToList();
        var index = lines.FindLastIndex(line => line.TrimStart(' ').StartsWith('\t'));
        return index < 0 ? "" : $" Line {index + 1} is indented with a tab. Indent with spaces.";
    }

    private static string NormalizeMessage(string problem) =>
        (problem.Length == 0 ? "malformed YAML" : char.ToLowerInvariant(problem[0]) + problem[1..]).TrimEnd('.') + ".";

    /// <summary>Returns whether the character may be written to YAML without escaping.</summary>
    /// <remarks>
    /// The printable set of the YAML specification also includes tab, carriage return, U+FEFF and U+10FFFF.
    /// </remarks>
    internal static bool IsPrintable(Rune c) =>
        c.Value
            is (>= ' ' and <= '~')
                or '\n'
                or 0x85
                or (>= 0xA0 and <= 0xD7FF)
                or (>= 0xE000 and <= 0xFFFD and not 0xFEFF)
                or (>= 0x10000 and < 0x10FFFF);
}
