using System.Text.RegularExpressions;
using HaAgent.Testing;

namespace HaAgent.Tests.Settings.Reference;

/// <summary>A row of docs/settings.md, with its placeholders replaced.</summary>
/// <param name="Path">The dotted name, such as <c>log.level</c>.</param>
/// <param name="Variable">The full name of its environment variable; null if it has none.</param>
/// <param name="Type">The Markdown text of the column.</param>
/// <param name="Default">The Markdown text of the column.</param>
/// <param name="IsDynamic">
/// Whether the setting is in the dynamic configuration. A setting that can be in either place has two instances.
/// </param>
internal sealed partial record DocumentedSetting(
    string Path,
    string? Variable,
    string Type,
    string Default,
    bool IsDynamic
)
{
    /// <summary>Replaces the names that the operator chooses, which are those of methods and slots.</summary>
    public const string ChosenName = "chosen";

    private static readonly Dictionary<string, string[]> Placeholders = new()
    {
        ["<user>"] = ["superuser", "replication", "rewind"],
        ["<role>"] = ["primary", "replica", "standby_leader"],
        ["<program>"] = ["postgres", "pg_ctl", "initdb", "pg_controldata", "pg_basebackup", "pg_isready", "pg_rewind"],
        ["<method>"] = [ChosenName],
        ["<name>"] = [ChosenName],
    };

    public static string Page { get; } =
        File.ReadAllText(System.IO.Path.Join(Checkout.RootDirectory, "docs/settings.md"));

    public static IReadOnlyList<DocumentedSetting> All { get; } =
    [
        .. ReadChapter("Local configuration", isDynamic: false),
        .. ReadChapter("Dynamic configuration", isDynamic: true),
        .. ReadChapter("Local or dynamic configuration", isDynamic: false),
        .. ReadChapter("Local or dynamic configuration", isDynamic: true),
    ];

    /// <summary>The default if it is a value, and null if it is a description such as "none".</summary>
    public string? DefaultValue => Default is ['`', .. var value, '`'] ? value : null;

    /// <summary>Returns the text of a second-level section of the page.</summary>
    public static string GetChapter(string title) =>
        Page.Split("\n## ").Single(chapter => chapter.StartsWith(title + "\n", StringComparison.Ordinal));

    /// <summary>Returns the parts of a Markdown text that are in backticks.</summary>
    public static IEnumerable<string> FindCode(string text) => Code().Matches(text).Select(code => code.Value[1..^1]);

    public override string ToString() => $"{Path} ({(IsDynamic ? "dynamic" : "local")})";

    private static IEnumerable<DocumentedSetting> ReadChapter(string title, bool isDynamic) =>
        from line in GetChapter(title).Split('\n')
        where line.StartsWith("| `", StringComparison.Ordinal)
        let cells = line.Split(" | ")
        let names = FindCode(cells[0]).ToList()
        let row = new DocumentedSetting(names[0], names.ElementAtOrDefault(1), cells[1], cells[2], isDynamic)
        from setting in row.ExpandPlaceholder()
        from variant in setting.ExpandSecret()
        select variant;

    private IEnumerable<DocumentedSetting> ExpandPlaceholder()
    {
        var placeholder = Placeholders.Keys.FirstOrDefault(Path.Contains);
        if (placeholder is null)
        {
            return [this];
        }

        return Placeholders[placeholder]
            .Select(name =>
                this with
                {
                    Path = Path.Replace(placeholder, name, StringComparison.Ordinal),
                    Variable = Variable?.Replace(
                        placeholder,
                        name.ToUpperInvariant(),
                        StringComparison.OrdinalIgnoreCase
                    ),
                }
            );
    }

    private IEnumerable<DocumentedSetting> ExpandSecret()
    {
        string[] suffixes = Type == "secret" ? ["", "_file", "_credential"] : [""];
        return suffixes.Select(suffix =>
            this with
            {
                Path = Path + suffix,
                Variable = Variable is null ? null : Variable + suffix.ToUpperInvariant(),
            }
        );
    }

    [GeneratedRegex("`[^`]+`")]
    private static partial Regex Code();
}
