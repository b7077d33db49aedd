using System.IO.Pipelines;

namespace HaAgent.Rest.Http;

/// <summary>
/// The reader from which Kestrel gets its input. Reports the end of the input before Kestrel sees it.
/// </summary>
/// <param name="onEndOfInput">
/// Kestrel closes the connection without a response if a body is truncated. This callback can send one.
/// </param>
/// <remarks>
/// Data is read on demand, so the input ends only when Kestrel needs more than the client has sent. An invalid TLS
/// record also ends the input, because Kestrel would log the OpenSSL exception with a stack trace.
/// </remarks>
internal sealed class RequestReader(PipeReader input, ClientConnection client, Func<ValueTask> onEndOfInput)
    : PipeReader
{
    private static ReadResult EndOfInput => new(default, isCanceled: false, isCompleted: true);

    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        try
        {
            // Otherwise Kestrel would process the pipelined requests of an aborted connection.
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
