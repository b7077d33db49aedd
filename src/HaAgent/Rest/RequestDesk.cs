using HaAgent.Core.Node;
using HaAgent.Rest.Http;

namespace HaAgent.Rest;

/// <summary>Passes operator requests to the HA loop, and waits for their results.</summary>
/// <remarks>A request is not canceled when its client disconnects.</remarks>
internal sealed class RequestDesk(Mailbox mailbox, TimeProvider clock)
{
    /// <summary>How long the HA loop may take to accept or refuse a request.</summary>
    private static readonly TimeSpan LoopPatience = TimeSpan.FromSeconds(5);

    /// <summary>Queues a request without waiting for the result.</summary>
    /// <returns>False if the queue is full.</returns>
    public bool Leave(OperatorRequest request) => mailbox.Post(request) is not null;

    /// <summary>Queues a request and returns its result as an HTTP response.</summary>
    /// <param name="patience">
    /// How long to wait for an accepted request to finish, and the message if it does not; null waits indefinitely.
    /// </param>
    public async ValueTask<HttpReply> AwaitEndAsync(
        OperatorRequest request,
        (TimeSpan Limit, string Text)? patience,
        CancellationToken stop
    )
    {
        if (mailbox.Post(request) is not { } ticket)
        {
            return TooMany();
        }

        // Withdraw a request that timed out. Otherwise it could run after the client's retry, and a repeated
        // reinitialize would delete the new base backup.
        if (await WithinAsync(ticket.Judged, LoopPatience, stop) is null && ticket.Withdraw())
        {
            return HttpReply.Text(
                503,
                "The HA loop is busy and has not looked at the request within 5 seconds: nothing was done, try again"
            );
        }

        if (await ticket.Judged is TicketState.Refused refused)
        {
            return HttpReply.Text(refused.Code, refused.Text);
        }

        return await WithinAsync(ticket.Finished, patience?.Limit ?? Timeout.InfiniteTimeSpan, stop) switch
        {
            TicketState.Finished finished => HttpReply.Text(finished.Code, finished.Text),
            TicketState.Refused late => HttpReply.Text(late.Code, late.Text),
            _ => HttpReply.Text(503, patience!.Value.Text), // Only a wait with a timeout gets here.
        };
    }

    public static HttpReply TooMany() =>
        HttpReply.Text(503, "Too many requests are waiting for the HA loop; try again later");

    /// <returns>Null on timeout.</returns>
    private async Task<TicketState?> WithinAsync(Task<TicketState> state, TimeSpan patience, CancellationToken stop)
    {
        try
        {
            return await state.WaitAsync(patience, clock, stop);
        }
        catch (TimeoutException)
        {
            return null;
        }
    }
}
