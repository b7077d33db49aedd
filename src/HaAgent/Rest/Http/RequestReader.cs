using System.IO.Pipelines;

namespace HaAgent.Rest.Http;

/// <summary>
/// Supplies Kestrel with the input of a connection, and invokes a callback before Kestrel sees the end of the input.
/// </summary>
/// <param name="onEndOfInput">
/// The callback. It can send an error response for a truncated body, whereas Kestrel would close the connection without
/// a response.
/// </param>
/// <remarks>
/// Data is read on demand, so the input ends only when Kestrel needs more than the client has sent. A read error, such
/// as an invalid TLS record, aborts the connection and ends the input without the callback. Kestrel would otherwise log
/// the exception with a stack trace.
/// </remarks>
internal sealed class RequestReader(PipeReader input, ClientConnection client, Func<ValueTask> onEndOfInput)
    : PipeReader
{
    private static ReadResult EndOfInput => new(default, isCanceled: false, isCompleted: true);

    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        try
        {
            // End the input of an aborted connection, or Kestrel would process its remaining pipelined requests.
            var read = client.IsAborted ? EndOfInput : await input.ReadAsync(cancellationToken);
            if (read.IsCompleted)
            {
                await onEndOfInput();
            }

            return read;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            client.Abort();
            return EndOfInput;
        }
    }

    public override bool TryRead(out ReadResult result)
    {
        result = EndOfInput;
        return client.IsAborted || input.TryRead(out result);
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        if (!client.IsAborted)
        {
            input.AdvanceTo(consumed, examined);
        }
    }

    public override void CancelPendingRead() => input.CancelPendingRead();

    public override void Complete(Exception? exception = null) => input.Complete(exception);
}
