using System.Text.RegularExpressions;

namespace HaAgent.Core.Tests.Decisions.Document;

/// <summary>The rules as they are written: what a compiled one cannot tell of itself.</summary>
internal sealed partial class RuleSource
{
    private readonly Dictionary<string, (string Path, string Text)> _files;

    /// <param name="core">The folder of HaAgent.Core.</param>
    public RuleSource(string core)
    {
        _files = new[] { "Operations", "Rules" }
            .SelectMany(room => Directory.EnumerateFiles(Path.Combine(core, room), "*.cs"))
            .ToDictionary(
                file => Path.GetFileNameWithoutExtension(file),
                file => (Path.GetRelativePath(core, file), File.ReadAllText(file))
            );
        Rules = _files
            .SelectMany(file =>
                RuleStart()
                    .Matches(file.Value.Text)
                    .Select(start =>
                        (
                            Id: start.Groups["id"].Value,
                            file.Value.Path,
                            Comment: CommentAbove(file.Value.Text, start.Index)
                        )
                    )
            )
            .ToDictionary(rule => rule.Id, rule => (rule.Path, rule.Comment));
    }

    /// <summary>By id: the file, below the folder of the core, and the comment above the rule.</summary>
    public IReadOnlyDictionary<string, (string Path, string Comment)> Rules { get; }

    /// <summary>What the type says of itself.</summary>
    public string Summary(string type) => Plain(TypeSummary().Match(_files[type].Text).Groups["text"].Value);

    private static string CommentAbove(string text, int at) =>
        string.Join(
            ' ',
            text[..at]
                .Split('\n')[..^1]
                .Reverse()
                .Select(line => line.Trim())
                .TakeWhile(line => line.StartsWith("//", StringComparison.Ordinal))
                .Reverse()
                .Select(Plain)
        );

    private static string Plain(string comment)
    {
        var text = Spaces().Replace(CommentMark().Replace(comment, " "), " ");
        text = Reference().Replace(text, match => $"`{match.Groups["name"].Value}`");
        text = Code().Replace(text, match => $"`{match.Groups["text"].Value}`");
        return Tag()
            .Replace(text, "")
            .Replace("&lt;", "<", StringComparison.Ordinal)
            .Replace("&gt;", ">", StringComparison.Ordinal)
            .Trim();
    }

    [GeneratedRegex(@"(?:new|Automatic)\(""(?<id>[A-Z]\d\d)"",")]
    private static partial Regex RuleStart();

    [GeneratedRegex(
        @"/// <summary>(?<text>(?:(?!</summary>)[\s\S])*)</summary>(?:\s*///[^\n]*)*\s*(?:internal static class|public sealed (?:partial )?record)"
    )]
    private static partial Regex TypeSummary();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();

    [GeneratedRegex(@"///?")]
    private static partial Regex CommentMark();

    [GeneratedRegex(@"<(?:see cref|paramref name)=""(?<name>[^""]+)""\s*/>")]
    private static partial Regex Reference();

    [GeneratedRegex(@"<c>(?<text>[^<]*)</c>")]
    private static partial Regex Code();

    [GeneratedRegex(@"</?\w+>")]
    private static partial Regex Tag();
}
