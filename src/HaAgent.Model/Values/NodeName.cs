namespace HaAgent.Model.Values;

/// <summary>
/// The name of a member. The same value is the member's <c>name</c> setting, the name of its member key in the DCS, and
/// its <c>application_name</c>.
/// </summary>
/// <remarks>Names are case-sensitive, except in the <c>/sync</c> key. The empty name means no member.</remarks>
public readonly record struct NodeName(string Value)
{
    /// <summary>Why a name that fails <see cref="IsValidApplicationName"/> is unsuitable, as a clause.</summary>
    public const string ApplicationNameLimit =
        "PostgreSQL recognizes a standby only by a name of up to 63 printable ASCII characters";

    /// <summary>The longest identifier that PostgreSQL accepts (<c>NAMEDATALEN - 1</c>).</summary>
    private const int MaxIdentifierLength = 63;

    public static readonly NodeName None = new("");

    /// <summary>
    /// The placeholder for a member name that cannot be read from a DCS record. The placeholder is not empty and
    /// matches no member.
    /// </summary>
    /// <remarks>
    /// The placeholder contains a slash. A member's name cannot contain one, because the name is one segment of a DCS
    /// key.
    /// </remarks>
    public static readonly NodeName Unreadable = new("n/a (unreadable)");

    public bool IsNone => string.IsNullOrEmpty(Value);

    /// <summary>
    /// Whether PostgreSQL keeps the name as an <c>application_name</c>. It alters any other, which then matches no
    /// entry of <c>synchronous_standby_names</c>.
    /// </summary>
    public bool IsValidApplicationName =>
        ToString().Length <= MaxIdentifierLength && !Value.AsSpan().ContainsAnyExceptInRange(' ', '~');

    public override string ToString() => Value ?? "";

    /// <summary>Returns the name of the physical replication slot that this member uses.</summary>
    /// <remarks>
    /// The member name is converted to lowercase, and <c>-</c> and <c>.</c> become <c>_</c>. Any other character
    /// outside <c>[a-z0-9_]</c> becomes <c>u</c> followed by its decimal code point, padded to four digits. The result
    /// is truncated to 63 characters.
    /// </remarks>
    public string ToSlotName()
    {
        var slot = new System.Text.StringBuilder();
        foreach (var rune in Value.EnumerateRunes())
        {
            var lower = System.Text.Rune.ToLowerInvariant(rune);
            if (lower.Value is '-' or '.')
            {
                slot.Append('_');
            }
            else if (lower.Value is (>= 'a' and <= 'z') or (>= '0' and <= '9') or '_')
            {
                slot.Append((char)lower.Value);
            }
            else
            {
                slot.Append(System.Globalization.CultureInfo.InvariantCulture, $"u{lower.Value:D4}");
            }
        }

        return slot.Length > MaxIdentifierLength ? slot.ToString(0, MaxIdentifierLength) : slot.ToString();
    }
}
