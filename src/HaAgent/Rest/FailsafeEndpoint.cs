using System.Globalization;
using System.Text.Json;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Settings;
using HaAgent.Dcs.Records;
using HaAgent.Rest.Http;

namespace HaAgent.Rest;

/// <summary>
/// Handles <c>POST /failsafe</c>, with which a leader that cannot reach the DCS asks this member for a failsafe
/// acknowledgement.
/// </summary>
internal sealed class FailsafeEndpoint(Mailbox mailbox, StatusAnswers answers, IDcs dcs, TimeProvider clock)
{
    /// <summary>
    /// The leader waits 2 s for the response. A later promise would block this node without helping the leader.
    /// </summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1.5);

    public async ValueTask<HttpReply> AnswerAsync(RestRequest request, AccessRules access)
    {
        if (answers.Status is not { Settings: { Failsafe: true, Ttl: var ttl } })
        {
            return HttpReply.ErrorPage(502);
        }

        var (body, refusal) = await RequestBody.ReadAsync(request);
        if (body is null)
        {
            return refusal!; // There is a refusal whenever there is no body.
        }

        if (ReadLeaderName(body.Value) is not { } asks)
        {
            return HttpReply.ErrorPage(400);
        }

        if (await access.FailsafeRefusalAsync(request, asks, LastView()) is { } denied)
        {
            return denied;
        }

        var promise = new OperatorRequest.Promise(new NodeName(asks), ttl)
        {
            Slots = SlotPositionsRecord.Read(body.Value),
        };
        return mailbox.Post(promise) is { } ticket
            ? await AwaitAsync(ticket, ttl, request.Stop)
            : RequestDesk.TooMany();
    }

    private static string? ReadLeaderName(JsonElement body)
    {
        if (!body.TryGetProperty("name", out var name) || name.ValueKind != JsonValueKind.String)
        {
            return null;
        }

        return name.GetString() is { Length: > 0 } text && PrintableText.IsName(text) ? text : null;
    }

    /// <summary>Ignores the age of the state, because a DCS outage can last longer than <c>ttl</c>.</summary>
    private ClusterState? LastView() =>
        (dcs.Latest as DcsReading.Answered)?.Cluster ?? answers.Status?.Cluster ?? answers.Status?.LastCluster;

    private async Task<HttpReply> AwaitAsync(Ticket ticket, TimeSpan ttl, CancellationToken stop)
    {
        try
        {
            return await ticket.Finished.WaitAsync(Patience, clock, stop) switch
            {
                TicketState.Finished { Code: 200 } finished => HttpReply.Text(200, finished.Text) with
                {
                    Header = Headers(ttl),
                },
                TicketState.Finished finished => HttpReply.Text(finished.Code, finished.Text),
                TicketState.Refused refused => HttpReply.Text(refused.Code, refused.Text),
                _ => HttpReply.Text(503, "The request was withdrawn"),
            };
        }
        catch (TimeoutException)
        {
            ticket.Withdraw();
            return HttpReply.Text(503, "The HA loop is busy and did not acknowledge the request in time");
        }
    }

    /// <summary>
    /// Returns the <c>lsn</c> and <c>ttl</c> headers. <c>ttl</c> is the duration of the promise in seconds; Patroni
    /// ignores it.
    /// </summary>
    private string Headers(TimeSpan ttl)
    {
        var length = string.Create(CultureInfo.InvariantCulture, $"ttl: {ttl.TotalSeconds}");
        return answers.Facts()?.Sql?.Position is { IsKnown: true } position
            ? string.Create(CultureInfo.InvariantCulture, $"lsn: {position.Value}\r\n{length}")
            : length;
    }
}
