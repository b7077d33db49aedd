using System.Globalization;
using System.Text.RegularExpressions;

namespace HaAgent.Configuration.Yaml;

/// <summary>Recognizes what a web page, a chat or a word processor adds to YAML that is copied from it.</summary>
internal static partial class PastedText
{
    /// <summary>Returns the first character of an unquoted scalar that only looks like YAML syntax, or null.</summary>
    public static char? FindCharacter(string plain)
    {
        if (plain is ['\u2018' or '\u201a' or '\u201c' or '\u201e', ..] or ['\u2013' or '\u2014' or '\u2022', ' ', ..])
        {
            return plain[0];
        }

        // Joiners and direction marks are part of the spelling of emoji and of scripts such as Persian.
        bool IsSpelling(char c, int index) => c is >= '\u200c' and <= '\u200f' && index > 0 && plain[index - 1] > 0xFF;
        return plain.Where((c, index) => IsInvisible(c) && !IsSpelling(c, index)).Cast<char?>().FirstOrDefault();
    }

    /// <summary>Names a character that <see cref="FindCharacter"/> has found, and says what to do about it.</summary>
    public static string Describe(char c) =>
        c switch
        {
            '\u00a0' or '\u202f' => $"a no-break space (U+{(int)c:X4}). Replace it with an ordinary space",
            '\u2013' or '\u2014' or '\u2022' => $"a typographic dash or bullet (U+{(int)c:X4}). Replace it with -",
            _ when !IsInvisible(c) => $"a typographic quote (U+{(int)c:X4}). Replace both quotes with '",
            _ when char.IsSeparator(c) => $"an unusual space (U+{(int)c:X4}). Replace it with an ordinary space",
            _ => $"an invisible character (U+{(int)c:X4}). Remove it",
        };

    /// <summary>Returns a sentence about the first line that may be the cause of a syntax error, or "".</summary>
    /// <remarks>The parser reads such a line as text, and often rejects a later, correct line.</remarks>
    public static string FindCause(string text)
    {
        foreach (var (index, line) in text.Split('\n').Index())
        {
            if (Fence().IsMatch(line))
            {
                return $" Line {index + 1} is a Markdown code fence. Remove the fences before and after the YAML.";
            }

            if (FindCharacter(QuotesAndComment().Replace(line, "").TrimStart(' ')) is { } c)
            {
                return $" Line {index + 1} has {Describe(c)}.";
            }
        }

        return "";
    }

    private static bool IsInvisible(char c) =>
        c != ' ' && (char.IsSeparator(c) || char.GetUnicodeCategory(c) == UnicodeCategory.Format);

    [GeneratedRegex(@"^\s*(```|~~~)")]
    private static partial Regex Fence();

    [GeneratedRegex("""'[^']*'|"[^"]*"|(^| )#.*""")]
    private static partial Regex QuotesAndComment();
}
