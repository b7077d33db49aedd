using HaAgent.Rest.Http;

namespace HaAgent.Rest;

/// <summary>
/// Method and first path segment select the handler; what selects none is a health check, or not supported.
/// </summary>
internal sealed class RestRouter(
    StatusEndpoints status,
    ConfigEndpoints config,
    OperatorEndpoints operators,
    RestartEndpoints restarts,
    FailsafeEndpoint failsafe,
    ILogger logger
)
{
    /// <summary>A reply may repeat a large request body.</summary>
    private const int MaxLoggedBytes = 2000;

    private volatile AccessRules? _access;

    /// <summary>
    /// The rules in force; swapped as a whole on reload. Nothing unsafe is answered before there are some.
    /// </summary>
    public void Use(AccessRules access) => _access = access;

    public ValueTask<HttpReply> AnswerAsync(RestRequest request) =>
        request.Method switch
        {
            "HEAD" or "OPTIONS" => new(HttpReply.Status(status.Check(request.Target))),
            "GET" => GetAsync(request, request.Target),
            _ => UnsafeAsync(request),
        };

    private ValueTask<HttpReply> GetAsync(RestRequest request, RequestTarget target) =>
        target.FirstSegment switch
        {
            "liveness" => new(status.Liveness()),
            "readiness" => new(status.Readiness(target)),
            "patroni" => status.AnswerAsync(),
            "cluster" => status.ClusterAsync(),
            "history" => status.HistoryAsync(),
            "config" when _access is { } access => status.ConfigAsync(access.ConfigAccessOf(request)),
            "metrics" => new(status.Metrics()),
            "failsafe" => new(status.Failsafe()),
            _ => new(status.CheckWithDocument(target)),
        };

    private async ValueTask<HttpReply> UnsafeAsync(RestRequest request)
    {
        var (method, endpoint) = (request.Method, request.Target.FirstSegment);
        var isKnown = (method, endpoint) switch
        {
            ("PUT" or "PATCH", "config") => true,
            ("DELETE", "restart" or "switchover") => true,
            ("POST", "reload" or "restart" or "reinitialize" or "switchover" or "failover") => true,
            ("POST", "check-promotion" or "check-config") => true,
            ("POST", "failsafe" or "sigterm" or "citus" or "mpp") => true,
            _ => false,
        };
        if (!isKnown || _access is not { } access)
        {
            return HttpReply.Unsupported(method);
        }

        // POST /failsafe must work while the store, and with it the list of members, is away.
        var refusal = await access
            .RefusalAsync(request, status.LastKnown(), askMembers: endpoint != "failsafe", request.Stop)
            .ConfigureAwait(false);
        var reply = refusal ?? await ActAsync(request, access, method, endpoint).ConfigureAwait(false);
        var isSentence = reply is { Shape: ReplyShape.Full, ContentType: not "application/json" };
        var logged = reply.Body[..Math.Min(reply.Body.Length, MaxLoggedBytes)];
        var text = isSentence ? System.Text.Encoding.UTF8.GetString(logged.Span).ReplaceLineEndings(" ") : "";
        Action<ILogger, string, string, string, int, string> log = reply.Code is 401 or 403
            ? RestLog.AccessDenied
            : RestLog.Action;
        log(logger, method, endpoint, request.RemoteAddress?.ToString() ?? "", reply.Code, text);
        return reply;
    }

    private async ValueTask<HttpReply> ActAsync(
        RestRequest request,
        AccessRules access,
        string method,
        string endpoint
    ) =>
        (method, endpoint) switch
        {
            ("PATCH", _) => await PatchConfigAsync(request, access.ConfigAccessOf(request)).ConfigureAwait(false),
            ("PUT", _) => await PutConfigAsync(request, access.ConfigAccessOf(request)).ConfigureAwait(false),
            ("DELETE", "switchover") => await operators.CancelSwitchoverAsync(request.Stop).ConfigureAwait(false),
            ("DELETE", "restart") => await restarts.CancelAsync(request.Stop).ConfigureAwait(false),
            (_, "restart") => await restarts.RestartAsync(request).ConfigureAwait(false),
            (_, "reinitialize") => await restarts.ReinitializeAsync(request).ConfigureAwait(false),
            (_, "switchover") => await operators.SwitchoverAsync(request, isFailover: false).ConfigureAwait(false),
            (_, "failover") => await operators.SwitchoverAsync(request, isFailover: true).ConfigureAwait(false),
            (_, "check-promotion") => await operators.CheckPromotionAsync(request.Stop).ConfigureAwait(false),
            (_, "check-config") => await CheckConfigAsync(request, access.ConfigAccessOf(request))
                .ConfigureAwait(false),
            (_, "reload") => operators.Reload(),
            (_, "sigterm") => HttpReply.Text(202, "shutdown scheduled"), // and nothing else, as everywhere but on Windows
            (_, "failsafe") => await failsafe.AnswerAsync(request, access).ConfigureAwait(false),
            _ => HttpReply.Unsupported(method),
        };

    private ValueTask<HttpReply> PatchConfigAsync(RestRequest request, ConfigAccess access) =>
        WithBodyAsync(request, (body, stop) => config.PatchAsync(body, access, stop));

    private ValueTask<HttpReply> PutConfigAsync(RestRequest request, ConfigAccess access) =>
        WithBodyAsync(request, (body, stop) => config.PutAsync(body, access, stop));

    private ValueTask<HttpReply> CheckConfigAsync(RestRequest request, ConfigAccess access) =>
        WithBodyAsync(request, (body, _) => config.Validator.CheckAsync(body, access));

    private static async ValueTask<HttpReply> WithBodyAsync(
        RestRequest request,
        Func<System.Text.Json.JsonElement, CancellationToken, ValueTask<HttpReply>> act
    )
    {
        var (body, refusal) = await RequestBody.ReadAsync(request).ConfigureAwait(false);
        if (body is null)
        {
            return refusal!; // the one or the other
        }

        return await act(body.Value, request.Stop).ConfigureAwait(false);
    }
}
