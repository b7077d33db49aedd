using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Settings;

/// <summary>A value in the dynamic configuration that failed validation.</summary>
/// <param name="Path">The keys from the root of the document to the setting.</param>
/// <param name="Value">
/// The value in printable form, or a placeholder if it may contain a secret; null to omit it from the message.
/// </param>
/// <param name="Requirement">What is allowed, such as <c>must be a boolean</c>.</param>
public sealed record InvalidSetting(ImmutableArray<string> Path, string? Value, string Requirement)
{
    private const int MaxTextLength = 64;

    /// <summary>Whether the value is well-formed but too low. Patroni accepts such a value.</summary>
    public bool IsBelowMinimum { get; init; }

    /// <summary>Whether the minimum is used instead of the last good value.</summary>
    public bool IsRaisedToMinimum { get; init; }

    /// <summary>The dotted path in printable form.</summary>
    public string Key => string.Join('.', Path.Select(ToPrintable));

    /// <summary>
    /// The error message, on one line and without secrets. For example: <c>synchronous_mode = 'foo': must be a boolean
    /// or quorum.</c>
    /// </summary>
    public string Message => ToException().Message;

    /// <summary>Converts the problem to an exception.</summary>
    /// <param name="prefix">
    /// The text to put before <see cref="Key"/>, such as <c>bootstrap.dcs.</c> if the configuration was read from that
    /// section.
    /// </param>
    public ConfigurationException ToException(string prefix = "") => new(prefix + Key, Value, Requirement + ".");

    /// <summary>Returns whether a merge patch sets or removes this setting or any key nested in it.</summary>
    public bool IsTouchedBy(JsonObject patch)
    {
        JsonNode? node = patch;
        foreach (var name in Path)
        {
            if (node is not JsonObject section || !section.TryGetPropertyValue(name, out node))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Shortens a text, and escapes everything except printable ASCII.</summary>
    internal static string ToPrintable(string text) => PrintableText.AsciiExcerpt(text, MaxTextLength);
}
