using System.Buffers;
using System.IO.Pipelines;

namespace HaAgent.Rest.Http;

/// <summary>Looks at the first request of a connection before Kestrel does, and at no later one.</summary>
/// <remarks>
/// Kestrel answers 400 to some requests that health checks send (see <see cref="OddRequest"/>), and has no setting for that. Such a request is
/// corrected, and its answer ends the connection. So the next one is again the first of its connection, and only Kestrel decides where a request
/// ends.
/// </remarks>
internal static class FirstHead
{
    /// <summary>Past this Kestrel refuses a head anyway.</summary>
    private const int MaxLength = HttpListener.MaxRequestLine + HttpListener.MaxHeaderBytes;

    /// <returns>The request for Kestrel instead of what was read; null when Kestrel can read it as it is.</returns>
    /// <exception cref="OperationCanceledException">The head did not come in time.</exception>
    public static async ValueTask<OddRequest?> LookAsync(PipeReader input, CancellationToken timeout)
    {
        long seen = 0;
        while (true)
        {
            var read = await input.ReadAsync(timeout).ConfigureAwait(false);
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
                input.AdvanceTo(buffer.Start, buffer.GetPosition(seen)); // the rest counts as not seen: Kestrel gets it at once
                return null;
            }

            input.AdvanceTo(buffer.Start, buffer.End);
            seen = buffer.Length;
        }
    }

    /// <summary>Empty lines before a request mean nothing (RFC 9112, 2.2). Nobody else gets to see them.</summary>
    private static SequencePosition AfterEmptyLines(in ReadOnlySequence<byte> buffer)
    {
        var reader = new SequenceReader<byte>(buffer);
        while (reader.IsNext((byte)'\n', advancePast: true) || reader.IsNext("\r\n"u8, advancePast: true)) { }

        return reader.Position;
    }

    /// <summary>There is an empty line, in what is new.</summary>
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
