using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Core.Node;
using HaAgent.Core.Settings;
using HaAgent.Rest.Http;

namespace HaAgent.Rest;

/// <summary>Handles requests to restart or reinitialize the local PostgreSQL server.</summary>
internal sealed class RestartEndpoints(RequestDesk desk, StatusAnswers answers, TimeProvider clock)
{
    /// <summary>
    /// <c>POST /restart</c>. An immediate restart responds when it has finished, however long that takes.
    /// </summary>
    public async ValueTask<HttpReply> RestartAsync(RestRequest request)
    {
        var (body, refusal) = await RequestBody.ReadOptionalAsync(request);
        if (refusal is not null)
        {
            return refusal;
        }

        var isPaused = answers.Status?.IsPaused == true;
        var judged = RestartBody.Parse(body, isPaused, clock.GetUtcNow());
        return judged.Request is null
            ? HttpReply.Text(judged.Code, judged.Text)
            : await desk.AwaitEndAsync(judged.Request, patience: null, request.Stop);
    }

    /// <summary><c>DELETE /restart</c>.</summary>
    public ValueTask<HttpReply> CancelAsync(CancellationToken stop) =>
        desk.AwaitEndAsync(new OperatorRequest.CancelRestart(), patience: null, stop);

    /// <summary><c>POST /reinitialize</c>. Responds as soon as the reinitialization has started.</summary>
    public async ValueTask<HttpReply> ReinitializeAsync(RestRequest request)
    {
        var (body, refusal) = await RequestBody.ReadOptionalAsync(request);
        var reinitialize = new OperatorRequest.Reinitialize(IsSet(body, "force"), IsSet(body, "from_leader"));
        return refusal ?? await desk.AwaitEndAsync(reinitialize, patience: null, request.Stop);
    }

    private static bool IsSet(JsonElement? body, string name) =>
        body is not null
        && body.Value.TryGetProperty(name, out var value)
        && ValueParsers.Bool(JsonNode.Parse(value.GetRawText())) == true;
}
