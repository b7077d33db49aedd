using System.Text;

namespace HaAgent.Model.Formats;

public static class StrictUtf8
{
    /// <summary>UTF-8 that throws for invalid bytes and for unpaired surrogates.</summary>
    public static UTF8Encoding Encoding { get; } =
        new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);
}
