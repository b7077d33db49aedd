using System.Text.RegularExpressions;
using DiffPlex.Renderer;

namespace HaAgent.Ctl.Editing;

/// <summary>Compares two texts and formats the result like the unified diff of <c>patronictl edit-config</c>.</summary>
internal static partial class UnifiedDiff
{
    private const int ContextLines = 3;

    /// <summary>Returns the diff without file names in its header, or an empty string if the texts are equal.</summary>
    public static string Create(string before, string after)
    {
        // Trim the trailing newlines, because DiffPlex would report an extra empty line after a final newline.
        var diff = UnidiffRenderer.GenerateUnidiff(
            before.TrimEnd('\n'),
            after.TrimEnd('\n'),
            oldFileName: "",
            newFileName: "",
            ignoreWhitespace: false, // indentation is significant in YAML
            contextLines: ContextLines
        );
        return HunkHeader().Replace(diff, FormatHunkHeader);
    }

    private static string FormatHunkHeader(Match header) =>
        $"@@ -{FormatRange(header.Groups["old"].Value)} +{FormatRange(header.Groups["new"].Value)} @@";

    /// <summary>
    /// Converts a <c>start,count</c> range to the notation of <c>patronictl</c> and GNU diff, which omit a count of 1
    /// and write the range of an empty text as <c>0,0</c>.
    /// </summary>
    private static string FormatRange(string range) =>
        range.Split(',') switch
        {
            [var start, "1"] => start,
            ["1", "0"] => "0,0",
            _ => range,
        };

    [GeneratedRegex(@"^@@ -(?<old>\d+,\d+) \+(?<new>\d+,\d+) @@$", RegexOptions.Multiline)]
    private static partial Regex HunkHeader();
}
