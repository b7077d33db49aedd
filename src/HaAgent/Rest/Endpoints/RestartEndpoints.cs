using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Core.State.Requests;
using HaAgent.Model.Formats;
using HaAgent.Rest.Http;
using HaAgent.Rest.Parsing;
using HaAgent.Rest.Status;

namespace HaAgent.Rest.Endpoints;

/// <summary>Handles requests to restart or reinitialize the local PostgreSQL server.</summary>
internal sealed class RestartEndpoints(
    OperatorRequestDispatcher dispatcher,
    StatusResponseCache statusCache,
    TimeProvider clock
)
{
    /// <summary>
    /// <c>POST /restart</c>. For an immediate restart, responds only when the restart has finished, however long that
    /// takes.
    /// </summary>
    public async ValueTask<HttpReply> RestartAsync(RestRequest request)
    {
        var (body, refusal) = await RequestBody.ReadOptionalAsync(request);
        if (refusal is not null)
        {
            return refusal;
        }

        var isPaused = statusCache.Status?.IsPaused == true;
        var parsed = RestartRequestParser.Parse(body, isPaused, clock.GetUtcNow());
        return parsed.Request is null
            ? HttpReply.Text(parsed.Code, parsed.Text)
            : await SendAsync(parsed.Request, request);
    }

    /// <summary><c>DELETE /restart</c>: cancels a scheduled restart.</summary>
    public ValueTask<HttpReply> CancelAsync(RestRequest request) =>
        SendAsync(new OperatorRequest.CancelRestart(), request);

    /// <summary><c>POST /reinitialize</c>. Responds as soon as the reinitialization has started.</summary>
    public async ValueTask<HttpReply> ReinitializeAsync(RestRequest request)
    {
        var (body, refusal) = await RequestBody.ReadOptionalAsync(request);
        var reinitialize = new OperatorRequest.Reinitialize(IsFlagSet(body, "force"), IsFlagSet(body, "from_leader"));
        return refusal ?? await SendAsync(reinitialize, request);
    }

    private ValueTask<HttpReply> SendAsync(OperatorRequest action, RestRequest request) =>
        dispatcher.SendAsync(action with { Origin = request.GetOrigin() }, timeout: null, request.StoppingToken);

    private static bool IsFlagSet(JsonElement? body, string name) =>
        body is not null
        && body.Value.TryGetProperty(name, out var value)
        && ValueParsers.ParseBool(JsonNode.Parse(value.GetRawText())) == true;
}
