using HaAgent.Model.Formats;

namespace HaAgent.Model.Diagnosis;

/// <summary>The unlogged tables of a primary. Neither its standbys nor its backups have their rows.</summary>
/// <param name="Count">The number in all databases that were read. An unlogged sequence counts as a table.</param>
/// <param name="Examples">The names of the largest ones; empty if the client may not see them.</param>
/// <param name="Error">Why there may be more; null if every database was read.</param>
public sealed record UnloggedTables(long Count, string[] Examples, string? Error)
{
    public static readonly UnloggedTables None = new(0, [], Error: null);

    /// <summary>Stands for a leader that is down, runs Patroni or an older version, or refuses the request.</summary>
    public static readonly UnloggedTables NotReported = new(0, [], "no leader has reported them");

    /// <summary>Returns a printable noun phrase for the tables; null if it is known that there are none.</summary>
    public string? Describe()
    {
        if (Count == 0)
        {
            return Error is null ? null : PrintableText.Escape($"any unlogged tables (not checked: {Error})");
        }

        var more = Count > Examples.Length ? ", ..." : "";
        var names = Examples.Length > 0 ? $" ({string.Join(", ", Examples)}{more})" : "";
        var others = Error is null ? "" : $" and any others (not checked: {Error})";
        return PrintableText.Escape($"{Count} unlogged table{(Count == 1 ? "" : "s")}{names}{others}");
    }
}
