using System.IO.Pipelines;
using System.Net.Sockets;

namespace HaAgent.Rest.Http;

/// <summary>Reports the end of a client's data only after everything before it was read.</summary>
/// <remarks>
/// A script may close its sending side after its request and wait for the answer. Kestrel would believe that the client went away in the middle
/// of the body, even if the whole body has arrived.
/// </remarks>
internal sealed class HalfClosedReader(PipeReader input) : PipeReader
{
    /// <summary>How much was left when the end was kept back last: nobody took anything since, so more is wanted than there is.</summary>
    private long _left;

    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        try
        {
            return KeepBack(await input.ReadAsync(cancellationToken).ConfigureAwait(false));
        }
        catch (SocketException e)
        {
            // The client's host is gone. Kestrel takes only an IOException for that, and would log a stack trace.
            throw new IOException(e.Message, e);
        }
    }

    public override bool TryRead(out ReadResult result)
    {
        if (!input.TryRead(out result))
        {
            return false;
        }

        result = KeepBack(result);
        return true;
    }

    public override void AdvanceTo(SequencePosition consumed) => input.AdvanceTo(consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => input.AdvanceTo(consumed, examined);

    public override void CancelPendingRead() => input.CancelPendingRead();

    public override void Complete(Exception? exception = null) => input.Complete(exception);

    private ReadResult KeepBack(ReadResult read)
    {
        if (!read.IsCompleted || read.Buffer.Length == _left)
        {
            return read;
        }

        _left = read.Buffer.Length;
        return new(read.Buffer, read.IsCanceled, isCompleted: false);
    }
}
