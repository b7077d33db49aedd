using HaAgent.Core.Node;
using HaAgent.Rest.Http;

namespace HaAgent.Rest;

/// <summary>Gives an operator's request to the loop, and waits for the result.</summary>
/// <remarks>A client that disconnects ends only its own waiting.</remarks>
internal sealed class RequestDesk(Mailbox mailbox, TimeProvider clock)
{
    /// <summary>How long the loop may take to look at a request.</summary>
    private static readonly TimeSpan LoopPatience = TimeSpan.FromSeconds(5);

    /// <returns>False when too many wait.</returns>
    public bool Leave(OperatorRequest request) => mailbox.Post(request) is not null;

    /// <param name="patience">How long to wait for the end of what was admitted, and what to say then; null: as long as it takes.</param>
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

        // Withdraw it. Otherwise it could be carried out after the next request, and a new copy would be removed again.
        if (await WithinAsync(ticket.Judged, LoopPatience, stop).ConfigureAwait(false) is null && ticket.Withdraw())
        {
            return HttpReply.Text(
                503,
                "The HA loop is busy and has not looked at the request within 5 seconds: nothing was done, try again"
            );
        }

        if (await ticket.Judged.ConfigureAwait(false) is TicketState.Refused refused)
        {
            return HttpReply.Text(refused.Code, refused.Text);
        }

        return await WithinAsync(ticket.Finished, patience?.Limit ?? Timeout.InfiniteTimeSpan, stop)
            .ConfigureAwait(false) switch
        {
            TicketState.Finished finished => HttpReply.Text(finished.Code, finished.Text),
            TicketState.Refused late => HttpReply.Text(late.Code, late.Text),
            _ => HttpReply.Text(503, patience!.Value.Text), // only what has a limit ends so
        };
    }

    public static HttpReply TooMany() =>
        HttpReply.Text(503, "Too many requests wait for the HA loop; try again when they are answered");

    /// <returns>Null when the time is up.</returns>
    private async Task<TicketState?> WithinAsync(Task<TicketState> state, TimeSpan patience, CancellationToken stop)
    {
        try
        {
            return await state.WaitAsync(patience, clock, stop).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return null;
        }
    }
}
