using System.Text.Json;

namespace HaAgent.Model.Formats;

/// <summary>The version of the records that decide promotions, fencing or the deletion of data.</summary>
/// <remarks>
/// A JSON record has the field <c>version</c>. A text record of a later version begins with the line
/// <c>haagent-format N</c>. Without either, the version is 1. See docs/reference/versions.md.
/// </remarks>
public static class FormatVersion
{
    public const string Field = "version";

    /// <summary>Raise this only for a change that older agents must not ignore, with a migration.</summary>
    /// <remarks>
    /// Keep the fields of <c>deposed</c> and <c>recovery</c>, by which older agents fence their servers.
    /// </remarks>
    public const int Current = 1;

    private const string TextPrefix = "haagent-format ";

    /// <summary>Checks the version of a JSON record.</summary>
    /// <param name="location">The name of the key, or the path of the file.</param>
    /// <returns>Null if this agent knows the version.</returns>
    public static NewerRecord? Check(JsonElement record, string location) =>
        record.HasField(Field) ? CheckNumber(record.GetField(Field).ToString(), location) : null;

    /// <summary>Checks the version of a text record.</summary>
    /// <param name="text">The content of the file, or null if the file is absent.</param>
    /// <returns>Null if this agent knows the version.</returns>
    public static NewerRecord? Check(string? text, string location) =>
        text is not null && text.StartsWith(TextPrefix, StringComparison.Ordinal)
            ? CheckNumber(text.Split('\n')[0][TextPrefix.Length..].Trim(), location)
            : null;

    // A version that is not a number is unknown too, and must not permit more than a higher number does.
    private static NewerRecord? CheckNumber(string version, string location) =>
        version == $"{Current}" ? null : new(location, PrintableText.Excerpt(version));
}
