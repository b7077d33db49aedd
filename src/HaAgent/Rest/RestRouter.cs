using HaAgent.Rest.Http;

namespace HaAgent.Rest;

/// <summary>
/// Routes a request by its method and first path segment. A GET for an unknown path is a health check, and an unknown
/// action returns 501.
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
    /// <summary>Limits the logged part of a response, which may echo a large request body.</summary>
    private const int MaxLoggedBytes = 2000;

    private volatile AccessRules? _access;

    /// <summary>Replaces the access rules. State-changing requests are rejected until the first call.</summary>
    public void Use(AccessRules access) => _access = access;

    public ValueTask<HttpReply> AnswerAsync(RestRequest request) =>
        request.Method switch
        {
            "HEAD" or "OPTIONS" => ValueTask.FromResult(HttpReply.Status(status.Check(request.Target))),
            "GET" => GetAsync(request, request.Target),
            _ => UnsafeAsync(request),
        };

    private ValueTask<HttpReply> GetAsync(RestRequest request, RequestTarget target) =>
        target.FirstSegment switch
        {
            "liveness" => ValueTask.FromResult(status.Liveness()),
            "readiness" => ValueTask.FromResult(status.Readiness(target)),
            "patroni" => status.AnswerAsync(),
            "cluster" => status.ClusterAsync(),
            "history" => status.HistoryAsync(),
            "config" when _access is { } access => status.ConfigAsync(access.ConfigAccessOf(request)),
            "metrics" => ValueTask.FromResult(status.Metrics()),
            "failsafe" => ValueTask.FromResult(status.Failsafe()),
            _ => ValueTask.FromResult(status.CheckWithDocument(target)),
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

        // POST /failsafe must work while the DCS, and therefore the member list, is unavailable.
        var refusal = await access.RefusalAsync(
            request,
            status.LastKnown(),
            askMembers: endpoint != "failsafe",
            request.Stop
        );
        var reply = refusal ?? await ActAsync(request, access, method, endpoint);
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
            ("PATCH", _) => await PatchConfigAsync(request, access.ConfigAccessOf(request)),
            ("PUT", _) => await PutConfigAsync(request, access.ConfigAccessOf(request)),
            ("DELETE", "switchover") => await operators.CancelSwitchoverAsync(request.Stop),
            ("DELETE", "restart") => await restarts.CancelAsync(request.Stop),
            (_, "restart") => await restarts.RestartAsync(request),
            (_, "reinitialize") => await restarts.ReinitializeAsync(request),
            (_, "switchover") => await operators.SwitchoverAsync(request, isFailover: false),
            (_, "failover") => await operators.SwitchoverAsync(request, isFailover: true),
            (_, "check-promotion") => await operators.CheckPromotionAsync(request.Stop),
            (_, "check-config") => await CheckConfigAsync(request, access.ConfigAccessOf(request)),
            (_, "reload") => operators.Reload(),
            // As in Patroni, this has no effect except on Windows.
            (_, "sigterm") => HttpReply.Text(202, "shutdown scheduled"),
            (_, "failsafe") => await failsafe.AnswerAsync(request, access),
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
        var (body, refusal) = await RequestBody.ReadAsync(request);
        if (body is null)
        {
            return refusal!; // There is a refusal whenever there is no body.
        }

        return await act(body.Value, request.Stop);
    }
}
