using System.Buffers;
using System.IO.Pipelines;

namespace HaAgent.Rest.Http;

/// <summary>Inspects the first request of a connection before Kestrel parses it.</summary>
/// <remarks>
/// Some health checks send requests that Kestrel rejects with 400 (see <see cref="NonstandardRequest"/>), and Kestrel
/// has no setting to allow them. Such a request is rewritten, and the connection is closed after the response. The
/// client's next request is therefore the first on a new connection, so this class never has to find where a request
/// ends.
/// </remarks>
internal static class FirstRequestInspector
{
    /// <summary>
    /// Inspection stops at this length, because Kestrel rejects a request whose request line and headers are longer.
    /// </summary>
    private const int MaxLength = HttpListener.MaxRequestLine + HttpListener.MaxHeaderBytes;

    /// <summary>Reads until the headers of the first request are complete.</summary>
    /// <returns>The rewritten request; null if the input is left unchanged for Kestrel to accept or reject.</returns>
    /// <exception cref="OperationCanceledException">
    /// <paramref name="cancellationToken"/> was canceled before the headers were complete.
    /// </exception>
    public static async ValueTask<NonstandardRequest?> InspectAsync(
        PipeReader input,
        CancellationToken cancellationToken
    )
    {
        long examined = 0;
        while (true)
        {
            var read = await input.ReadAsync(cancellationToken);
            var buffer = read.Buffer.Slice(SkipEmptyLines(read.Buffer));
            examined = Math.Min(examined, buffer.Length);
            var isComplete = HasEndOfHeaders(buffer, examined);
            if (
                isComplete
                && NonstandardRequest.TryRewrite(buffer.IsSingleSegment ? buffer.FirstSpan : buffer.ToArray())
                    is { } nonstandard
            )
            {
                input.AdvanceTo(buffer.GetPosition(nonstandard.OriginalLength));
                return nonstandard;
            }

            if (isComplete || read.IsCompleted || buffer.Length > MaxLength)
            {
                // Do not mark the latest bytes as examined, or Kestrel's first read would wait for more data.
                input.AdvanceTo(buffer.Start, buffer.GetPosition(examined));
                return null;
            }

            input.AdvanceTo(buffer.Start, buffer.End);
            examined = buffer.Length;
        }
    }

    /// <summary>Skips the empty lines before a request, which must be ignored (RFC 9112, section 2.2).</summary>
    private static SequencePosition SkipEmptyLines(in ReadOnlySequence<byte> buffer)
    {
        var reader = new SequenceReader<byte>(buffer);
        while (reader.IsNext((byte)'\n', advancePast: true) || reader.IsNext("\r\n"u8, advancePast: true)) { }

        return reader.Position;
    }

    /// <summary>
    /// Whether the buffer contains the empty line that ends the headers. The first <paramref name="examined"/> bytes
    /// were searched before, so only their last three are searched again.
    /// </summary>
    private static bool HasEndOfHeaders(in ReadOnlySequence<byte> buffer, long examined)
    {
        var reader = new SequenceReader<byte>(buffer.Slice(Math.Max(0, examined - 3)));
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
