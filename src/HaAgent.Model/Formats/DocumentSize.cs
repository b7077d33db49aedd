using System.Globalization;
using System.Text;

namespace HaAgent.Model.Formats;

/// <summary>The size of a JSON document, or a limit for it. See docs/reference/limits.md.</summary>
/// <param name="Bytes">The length in UTF-8.</param>
/// <param name="Values">
/// An upper bound for the number of nested values, on which the time and the memory for parsing mainly depend. Every
/// such value follows a comma or an opening bracket or brace, so these are counted, also in strings.
/// </param>
public readonly record struct DocumentSize(int Bytes, int Values)
{
    /// <summary>Measures a document without parsing it.</summary>
    public static DocumentSize Of(string json) =>
        new(Encoding.UTF8.GetByteCount(json), json.AsSpan().CountAny(',', '[', '{'));

    /// <inheritdoc cref="Of(string)"/>
    public static DocumentSize Of(ReadOnlySpan<byte> utf8) => new(utf8.Length, utf8.CountAny(",[{"u8));

    public bool Exceeds(DocumentSize limit) => Bytes > limit.Bytes || Values > limit.Values;

    public DocumentSize Subtract(DocumentSize other) => new(Bytes - other.Bytes, Values - other.Values);

    /// <summary>Returns text such as <c>30,000 values, and the limit is 20,000</c>; null within the limit.</summary>
    public string? DescribeExcess(DocumentSize limit)
    {
        if (!Exceeds(limit))
        {
            return null;
        }

        return Bytes > limit.Bytes
            ? string.Create(CultureInfo.InvariantCulture, $"{Bytes:N0} bytes, and the limit is {limit.Bytes:N0}")
            : string.Create(CultureInfo.InvariantCulture, $"{Values:N0} values, and the limit is {limit.Values:N0}");
    }
}
