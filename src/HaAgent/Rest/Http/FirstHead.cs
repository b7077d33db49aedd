using System.Buffers;
using System.IO.Pipelines;

namespace HaAgent.Rest.Http;

/// <summary>Inspects the first request of a connection before Kestrel parses it.</summary>
/// <remarks>
/// Kestrel rejects some requests that health checks send with 400 (see <see cref="OddRequest"/>), and has no setting to
/// allow them. Such a request is rewritten, and the connection is closed after the response. The next one is then again
/// the first on its connection, so only Kestrel ever decides where a request ends.
/// </remarks>
internal static class FirstHead
{
    /// <summary>Kestrel rejects a longer request line and headers anyway.</summary>
    private const int MaxLength = HttpListener.MaxRequestLine + HttpListener.MaxHeaderBytes;

    /// <summary>Reads until the headers of the first request are complete.</summary>
    /// <returns>The rewritten request; null if Kestrel can parse the original.</returns>
    /// <exception cref="OperationCanceledException">The headers did not arrive in time.</exception>
    public static async ValueTask<OddRequest?> LookAsync(PipeReader input, CancellationToken timeout)
    {
        long seen = 0;
        while (true)
        {
            var read = await input.ReadAsync(timeout);
            var buffer = read.Buffer.Slice(AfterEmptyLines(read.Buffer));
            seen = Math.Min(seen, buffer.Length);
            var isWhole = IsWhole(buffer, seen);
            if (isWhole && OddRequest.In(buffer.IsSingleSegment ? buffer.FirstSpan : buffer.ToArray()) is { } odd)
            {
                input.AdvanceTo(buffer.GetPosition(odd.ReadLength));
                return odd;
            }

            if (isWhole || read.IsCompleted || buffer.Length > MaxLength)
            {
                // Leave the rest unexamined, so that Kestrel's first read returns at once.
                input.AdvanceTo(buffer.Start, buffer.GetPosition(seen));
                return null;
            }

            input.AdvanceTo(buffer.Start, buffer.End);
            seen = buffer.Length;
        }
    }

    /// <summary>Skips the empty lines before a request, which must be ignored (RFC 9112, section 2.2).</summary>
    private static SequencePosition AfterEmptyLines(in ReadOnlySequence<byte> buffer)
    {
        var reader = new SequenceReader<byte>(buffer);
        while (reader.IsNext((byte)'\n', advancePast: true) || reader.IsNext("\r\n"u8, advancePast: true)) { }

        return reader.Position;
    }

    /// <summary>Whether the bytes that were not examined yet complete an empty line.</summary>
    private static bool IsWhole(in ReadOnlySequence<byte> buffer, long seen)
    {
        var reader = new SequenceReader<byte>(buffer.Slice(Math.Max(0, seen - 3)));
        while (reader.TryAdvanceTo((byte)'\n'))
        {
            if (reader.IsNext((byte)'\n') || reader.IsNext("\r\n"u8))
            {
                return true;
            }
        }

        return false;
    }
}
