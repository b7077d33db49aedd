using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Ctl.Sql;

/// <summary>Converts column values from PostgreSQL's text format to JSON.</summary>
internal static class SqlValue
{
    // Type OIDs from PostgreSQL's pg_type.dat.
    private const uint BoolOid = 16;
    private const uint Int8Oid = 20;
    private const uint Int2Oid = 21;
    private const uint Int4Oid = 23;
    private const uint OidOid = 26;
    private const uint JsonOid = 114;
    private const uint Float4Oid = 700;
    private const uint Float8Oid = 701;
    private const uint JsonbOid = 3802;

    /// <summary>
    /// Converts a boolean, integer, finite floating-point or JSON value to the matching JSON value. Any other value is
    /// returned as a string.
    /// </summary>
    public static JsonNode Parse(uint typeOid, string text)
    {
        switch (typeOid)
        {
            case BoolOid:
                return text == "t";
            case Int8Oid or Int2Oid or Int4Oid or OidOid:
                return long.Parse(text, CultureInfo.InvariantCulture);
            case Float4Oid or Float8Oid when IsFinite(text):
            case JsonOid or JsonbOid:
                return ParseJsonOrNull(text) ?? text;
            default:
                return text;
        }
    }

    private static bool IsFinite(string text) =>
        double.TryParse(text, CultureInfo.InvariantCulture, out var number) && double.IsFinite(number);

    /// <summary>Parses JSON, preserving the notation of numbers. Returns null if the text is not valid JSON.</summary>
    private static JsonNode? ParseJsonOrNull(string text) =>
        JsonInput.TryParse(text, out var root, out _) ? JsonInput.ToNode(root) : null;
}
