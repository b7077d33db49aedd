using System.Text;

namespace HaAgent.Platform.Text;

/// <summary>The encoding of the text that PostgreSQL sends: UTF-8, with each invalid byte read as Latin-1.</summary>
/// <remarks>
/// The shared catalogs and the statistics views mix the encodings of all databases, and the server does not convert
/// between them. Unlike that of <see cref="LosslessText"/>, the result is valid Unicode.
/// </remarks>
public static class ServerText
{
    static ServerText() => Encoding.RegisterProvider(new Provider());

    /// <summary>The encoding, which never throws for invalid input.</summary>
    public static Encoding Encoding { get; } =
        Encoding.GetEncoding("utf-8", EncoderFallback.ReplacementFallback, new Latin1Fallback());

    /// <summary>The name that selects the encoding in Npgsql's <c>Encoding</c> setting.</summary>
    public static string EncodingName => "utf-8-or-latin-1";

    private sealed class Provider : EncodingProvider
    {
        public override Encoding? GetEncoding(int codepage) => null;

        public override Encoding? GetEncoding(string name) => name == EncodingName ? Encoding : null;

        // Npgsql asks for fallbacks that throw.
        public override Encoding? GetEncoding(
            string name,
            EncoderFallback encoderFallback,
            DecoderFallback decoderFallback
        ) => GetEncoding(name);
    }

    private sealed class Latin1Fallback : DecoderFallback
    {
        /// <summary>An incomplete UTF-8 sequence has up to three bytes.</summary>
        public override int MaxCharCount => 3;

        public override DecoderFallbackBuffer CreateFallbackBuffer() => new Latin1Buffer();
    }

    private sealed class Latin1Buffer : DecoderFallbackBuffer
    {
        private Queue<byte> _bytes = [];

        public override int Remaining => _bytes.Count;

        public override bool Fallback(byte[] bytesUnknown, int index)
        {
            _bytes = new(bytesUnknown);
            return true;
        }

        public override char GetNextChar() => _bytes.TryDequeue(out var next) ? (char)next : '\0';

        public override bool MovePrevious() => false;
    }
}
