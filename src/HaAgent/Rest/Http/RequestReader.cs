using System.IO.Pipelines;

namespace HaAgent.Rest.Http;

/// <summary>Kestrel's input. Reports the end of the client's data before Kestrel sees it.</summary>
/// <remarks>
/// The input reads on demand, so it ends only when Kestrel needs more than the client has sent. Invalid TLS records end
/// it too: OpenSSL has its own exception types for them, which Kestrel would log with a stack trace.
/// </remarks>
/// <param name="ending">Kestrel closes without a reply when a body is truncated. This callback can send one.</param>
internal sealed class RequestReader(PipeReader input, ClientConnection client, Func<ValueTask> ending) : PipeReader
{
    private static ReadResult End => new(default, isCanceled: false, isCompleted: true);

    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        try
        {
            // Kestrel would go on with the pipelined requests of an aborted connection.
            var read = client.IsAborted ? End : await input.ReadAsync(cancellationToken);
            if (read.IsCompleted)
            {
                await ending();
            }

            return read;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            client.Abort();
            return End;
        }
    }

    public override bool TryRead(out ReadResult result)
    {
        result = End;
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
