using System.Collections.Immutable;
using System.Globalization;
using System.Text.RegularExpressions;

namespace HaAgent.Core.Replication;

/// <summary>What <c>synchronous_standby_names</c> says.</summary>
/// <param name="Needed">How many of the names must confirm a commit. More than there are: no commit ends.</param>
/// <param name="Names">Each once, whatever its case, and without the placeholder.</param>
/// <param name="IsQuorum"><c>ANY n (...)</c>: whichever confirm first. Else the first ones of the list that stream.</param>
public sealed record CommitNames(int Needed, ImmutableArray<string> Names, bool IsQuorum)
{
    /// <summary>A commit waits for nobody.</summary>
    public static readonly CommitNames Off = new(0, [], IsQuorum: false);
}

/// <summary>The text of <c>synchronous_standby_names</c>, as PostgreSQL reads it (<c>syncrep_gram.y</c>) and as Patroni writes it.</summary>
public static partial class SyncNames
{
    /// <summary>Nobody's name: while it stands alone in the list, no commit ends.</summary>
    public const string Placeholder = "__patroni_strict_sync_replica_placeholder__";

    /// <summary>In quotes, a star, a number or a word. The words <c>any</c> and <c>first</c> are names only in quotes.</summary>
    private const string Name =
        @"(?<name>""(?:[^""]|"""")*""|\*|[0-9]+|(?!(?:any|first)(?![\w$]))[a-z_\u0080-\uffff][a-z0-9_$\u0080-\uffff]*)";

    private const string List = Name + @"(?:\s*,\s*" + Name + ")*";

    /// <summary>Reads <c>a</c>, <c>a, b</c>, <c>2 (a, b)</c>, <c>FIRST 2 (a, b)</c> and <c>ANY 1 (a, b)</c>.</summary>
    /// <returns>Null: PostgreSQL would not take this text. With a star any server may confirm, a member or not: then none of the members is needed.</returns>
    public static CommitNames? Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        if (string.IsNullOrWhiteSpace(text))
        {
            return CommitNames.Off;
        }

        var whole = Whole().Match(text);
        var needed = 1;
        if (
            !whole.Success
            || (
                whole.Groups["needed"] is { Success: true, ValueSpan: var digits }
                && (!int.TryParse(digits, out needed) || needed == 0)
            )
        )
        {
            return null;
        }

        var isQuorum = whole.Groups["method"].Value.Equals("any", StringComparison.OrdinalIgnoreCase);
        var names = whole
            .Groups["name"]
            .Captures.Select(name => Unquoted(name.Value))
            .Distinct(StringComparer.OrdinalIgnoreCase)
            .ToList();
        return names.Contains("*") // in quotes too
            ? new(0, [], isQuorum)
            : new(
                needed,
                [.. names.Where(name => !name.Equals(Placeholder, StringComparison.OrdinalIgnoreCase))],
                isQuorum
            );
    }

    /// <param name="names">Those who are to confirm, in any order.</param>
    /// <param name="isStrict">Where nobody is to confirm, no commit is to end.</param>
    /// <returns>Empty: a commit waits for nobody.</returns>
    public static string Write(CommitNames names, bool isStrict)
    {
        ArgumentNullException.ThrowIfNull(names);
        if (names.Names.IsEmpty && (isStrict || names.Needed > 0))
        {
            return names.IsQuorum ? $"ANY 1 ({Placeholder})" : Placeholder;
        }

        var list = string.Join(',', names.Names.Order(StringComparer.Ordinal).Select(Quoted));
        var needed = names.Needed.ToString(CultureInfo.InvariantCulture);
        return names.Needed == 0 ? ""
            : names.IsQuorum ? $"ANY {needed} ({list})"
            : names is { Needed: 1, Names.Length: 1 } ? list
            : $"{needed} ({list})";
    }

    private static string Quoted(string name) =>
        Plain().IsMatch(name)
        && !name.Equals("first", StringComparison.OrdinalIgnoreCase)
        && !name.Equals("any", StringComparison.OrdinalIgnoreCase)
            ? name
            : "\"" + name.Replace("\"", "\"\"", StringComparison.Ordinal) + "\"";

    private static string Unquoted(string name) =>
        name.StartsWith('"') ? name[1..^1].Replace("\"\"", "\"", StringComparison.Ordinal) : name;

    [GeneratedRegex(@"^[A-Za-z_][A-Za-z_0-9$]*\z")]
    private static partial Regex Plain();

    [GeneratedRegex(
        @"^\s*(?:(?:(?<method>any|first)\s+)?(?<needed>[0-9]+)\s*\(\s*" + List + @"\s*\)|" + List + @")\s*\z",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant
    )]
    private static partial Regex Whole();
}
