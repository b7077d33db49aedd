using System.Buffers;
using System.Text;
using System.Text.Unicode;

namespace HaAgent.Dcs.Records;

/// <summary>Decodes the names and values of DCS keys, which can contain arbitrary bytes.</summary>
internal static class StoredText
{
    private const int LowSurrogateStart = 0xdc00;

    /// <summary>Decodes UTF-8.</summary>
    /// <remarks>
    /// Each invalid byte becomes an unpaired surrogate, which the parsers of the keys reject. The usual replacement
    /// character (U+FFFD) is not used, because two different keys could then get the same name.
    /// </remarks>
    public static string Decode(ReadOnlySpan<byte> bytes)
    {
        if (Utf8.IsValid(bytes))
        {
            return Encoding.UTF8.GetString(bytes);
        }

        var text = new StringBuilder(bytes.Length);
        while (!bytes.IsEmpty)
        {
            var isValid = Rune.DecodeFromUtf8(bytes, out var rune, out var length) == OperationStatus.Done;
            _ = isValid ? text.Append(rune.ToString()) : text.Append((char)(LowSurrogateStart + bytes[0]));
            bytes = bytes[(isValid ? length : 1)..];
        }

        return text.ToString();
    }
}
