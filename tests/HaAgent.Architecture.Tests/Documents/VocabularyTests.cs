using System.Text.RegularExpressions;
using HaAgent.Architecture.Tests.Sources;

namespace HaAgent.Architecture.Tests.Documents;

/// <summary>Keeps the words of <c>eng/retired-words.txt</c> out of names, comments, messages and documents.</summary>
public partial class VocabularyTests
{
    private static readonly string ListPath = Path.Join(Repository.Root, "eng/retired-words.txt");
    private static readonly string[] Directories =
    [
        "src",
        "tests",
        "tools",
        "eng",
        "docs",
        "packaging",
        "systemd",
        ".github",
        ".ci",
    ];
    private static readonly string[] Entries =
    [
        .. File.ReadLines(ListPath).Where(line => line is not ("" or ['#', ..])),
    ];

    private static readonly string[] AllowedTexts =
    [
        .. Entries.Where(entry => entry.StartsWith('!')).Select(entry => entry[1..]),
    ];

    private static readonly Regex RetiredWord = new(
        $@"\b({string.Join('|', Entries.Where(entry => !entry.StartsWith('!')).Select(entry => entry.Split(" -> ")[0]))})\b",
        RegexOptions.IgnoreCase | RegexOptions.Compiled | RegexOptions.ExplicitCapture
    );

    [Fact]
    public void RepositoryHasNoRetiredWords()
    {
        // This file and the list have to contain the words.
        var files = Directories
            .SelectMany(directory => Repository.Files(directory, "*"))
            .Concat(Directory.EnumerateFiles(Repository.Root))
            .Where(file => file != ListPath && Path.GetFileNameWithoutExtension(file) != nameof(VocabularyTests));

        Findings.AssertNone(files.SelectMany(FindInFile), "eng/retired-words.txt lists the terms to use instead.");
    }

    [Theory]
    [InlineData("// Ask the store.", "the store")]
    [InlineData("var fenceLadder = 1;", "Ladder")]
    [InlineData("void Is_given_away()", "given away")]
    [InlineData("// Restore the stored value, or it is silently lost.", null)]
    public void FindsRetiredWordsInTextAndNames(string line, string? expected) =>
        Assert.Equal(expected, FindInLine(line));

    private static IEnumerable<string> FindInFile(string file)
    {
        // The path is checked as line 0.
        var path = Repository.Relative(file);
        return from line in File.ReadLines(file).Prepend(path).Index()
            let word = FindInLine(line.Item)
            where word is not null
            select $"{path}:{line.Index}: {word}";
    }

    private static string? FindInLine(string line)
    {
        var text = AllowedTexts.Aggregate(line, (rest, allowed) => rest.Replace(allowed, "", StringComparison.Ordinal));
        var match = RetiredWord.Match(WordBoundary().Replace(text, " "));
        return match.Success ? match.Value : null;
    }

    /// <summary>Matches between the words of an identifier or a file name.</summary>
    [GeneratedRegex("(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])|[_-]")]
    private static partial Regex WordBoundary();
}
