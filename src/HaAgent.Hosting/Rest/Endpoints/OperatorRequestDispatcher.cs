using HaAgent.Core.State.Requests;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Requests;

namespace HaAgent.Hosting.Rest.Endpoints;

/// <summary>Passes operator requests to the HA loop, and waits for their results.</summary>
/// <remarks>A request is not canceled when its client disconnects.</remarks>
internal sealed class OperatorRequestDispatcher(RequestQueue requestQueue, IServerProbe postgres, TimeProvider clock)
{
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(1);

    /// <summary>How long to wait for the HA loop to accept or reject a request.</summary>
    private static readonly TimeSpan AcceptTimeout = TimeSpan.FromSeconds(5);

    /// <summary>After a leader change, the HA loop waits up to 10 s for a candidate to become ready.</summary>
    private static readonly TimeSpan LeaderChangeAcceptTimeout = TimeSpan.FromSeconds(15);

    /// <summary>The time against which the schedule of a request is checked.</summary>
    public DateTimeOffset UtcNow => clock.GetUtcNow();

    /// <summary>Queues a reload, and does not wait for it.</summary>
    public HttpReply Reload(HttpRequest request) =>
        requestQueue.TryEnqueue(new OperatorRequest.Reload { Origin = request.GetOrigin() }) is null
            ? QueueFullResponse()
            : HttpReply.Text(202, "reload scheduled");

    /// <summary>
    /// Queues a request and returns its result as an HTTP response. Returns 503 if the queue is full, or if the HA loop
    /// does not evaluate the request in time.
    /// </summary>
    /// <param name="timeout">
    /// How long to wait for an accepted request to finish, and the text of the 503 response if the request takes
    /// longer; null waits indefinitely.
    /// </param>
    public async Task<HttpReply> SendAsync(
        HttpRequest http,
        OperatorRequest request,
        (TimeSpan Duration, string Text)? timeout = null
    )
    {
        // The operator may have started or promoted the server since the last probe.
        if (request is OperatorRequest.Restart or OperatorRequest.Reinitialize)
        {
            await postgres.ProbeAsync(Instant.Now(clock) + ProbeTimeout, http.GetStoppingToken());
        }

        if (requestQueue.TryEnqueue(request with { Origin = http.GetOrigin() }) is not { } pending)
        {
            return QueueFullResponse();
        }

        var acceptTimeout = request is OperatorRequest.Switchover or OperatorRequest.Failover
            ? LeaderChangeAcceptTimeout
            : AcceptTimeout;

        // If the HA loop has not evaluated the request within that time, withdraw the request. Otherwise both the
        // request and the client's retry could run, and a second reinitialize would delete the new base backup.
        if (await WaitAsync(pending.Evaluated, acceptTimeout, http) is null && pending.Withdraw())
        {
            return HttpReply.Text(
                503,
                $"The HA loop is busy and has not evaluated the request within {acceptTimeout.TotalSeconds} seconds. Nothing was done. Try again"
            );
        }

        return await WaitAsync(pending.Finished, timeout?.Duration ?? Timeout.InfiniteTimeSpan, http) switch
        {
            RequestStatus.Finished finished => OutcomeReply.Create(finished.Outcome, finished.Text),
            RequestStatus.Rejected rejected => OutcomeReply.Create(rejected.Outcome, rejected.Text),
            _ => HttpReply.Text(503, timeout!.Value.Text), // Only a wait with a timeout gets here.
        };
    }

    public static HttpReply QueueFullResponse() =>
        HttpReply.Text(503, "Too many requests are waiting for the HA loop; try again later");

    /// <returns>Null on timeout.</returns>
    private async Task<RequestStatus?> WaitAsync(Task<RequestStatus> statusTask, TimeSpan timeout, HttpRequest http)
    {
        try
        {
            return await statusTask.WaitAsync(timeout, clock, http.GetStoppingToken());
        }
        catch (TimeoutException)
        {
            return null;
        }
    }
}
