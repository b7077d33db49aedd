using System.Globalization;
using System.Text.Json;
using HaAgent.Core.Cluster;
using HaAgent.Core.Node;
using HaAgent.Core.Settings;
using HaAgent.Dcs.Records;
using HaAgent.Rest.Http;

namespace HaAgent.Rest;

/// <summary><c>POST /failsafe</c>: a leader that cannot reach the store asks whether it may go on.</summary>
internal sealed class FailsafeEndpoint(Mailbox mailbox, StatusAnswers answers, IDcs dcs, TimeProvider clock)
{
    /// <summary>Who asks waits for 2 s. An answer that comes later would bind this node for nothing.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1.5);

    public async ValueTask<HttpReply> AnswerAsync(RestRequest request, AccessRules access)
    {
        if (answers.Status is not { Settings: { Failsafe: true, Ttl: var ttl } })
        {
            return HttpReply.ErrorPage(502);
        }

        var (body, refusal) = await RequestBody.ReadAsync(request).ConfigureAwait(false);
        if (body is null)
        {
            return refusal!; // the one or the other
        }

        if (
            !body.Value.TryGetProperty("name", out var name)
            || name.ValueKind != JsonValueKind.String
            || name.GetString() is not { Length: > 0 } asks
            || !PrintableText.IsName(asks)
        )
        {
            return HttpReply.ErrorPage(400);
        }

        if (await access.FailsafeRefusalAsync(request, asks, LastView()).ConfigureAwait(false) is { } denied)
        {
            return denied;
        }

        var promise = new OperatorRequest.Promise(new(asks), ttl) { Slots = SlotPositionsRecord.Read(body.Value) };
        return mailbox.Post(promise) is { } ticket
            ? await AwaitAsync(ticket, ttl, request.Stop).ConfigureAwait(false)
            : RequestDesk.TooMany();
    }

    /// <summary>However old it is: a DCS outage can last longer than <c>ttl</c>.</summary>
    private ClusterState? LastView() =>
        (dcs.Latest as DcsReading.Answered)?.Cluster ?? answers.Status?.Cluster ?? answers.Status?.LastCluster;

    private async Task<HttpReply> AwaitAsync(Ticket ticket, TimeSpan ttl, CancellationToken stop)
    {
        try
        {
            return await ticket.Finished.WaitAsync(Patience, clock, stop).ConfigureAwait(false) switch
            {
                TicketState.Finished { Code: 200 } finished => HttpReply.Text(200, finished.Text) with
                {
                    Header = Headers(ttl),
                },
                TicketState.Finished finished => HttpReply.Text(finished.Code, finished.Text),
                TicketState.Refused refused => HttpReply.Text(refused.Code, refused.Text),
                _ => HttpReply.Text(503, "The question was withdrawn"),
            };
        }
        catch (TimeoutException)
        {
            ticket.Withdraw();
            return HttpReply.Text(503, "The HA loop is busy and has not agreed in time");
        }
    }

    /// <summary><c>ttl</c> says for how long the promise holds, in seconds. Other agents do not know it, and leave it aside.</summary>
    private string Headers(TimeSpan ttl)
    {
        var length = string.Create(CultureInfo.InvariantCulture, $"ttl: {ttl.TotalSeconds}");
        return answers.Facts()?.Sql?.Position is { IsKnown: true } position
            ? string.Create(CultureInfo.InvariantCulture, $"lsn: {position.Value}\r\n{length}")
            : length;
    }
}
