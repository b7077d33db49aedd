using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Diagnostics.Events;
using HaAgent.Model.Doctor;
using HaAgent.Rest.AccessControl;
using HaAgent.Rest.Http;
using HaAgent.Rest.Parsing;

namespace HaAgent.Rest.Endpoints;

/// <summary>
/// Routes a request by its method and first path segment. A GET for an unknown path is treated as a health check. A
/// request with a method other than GET, HEAD or OPTIONS is an action. An unknown action returns 501.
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
    /// <summary>
    /// The maximum number of response bytes to log. A response can be long, because it may echo the request body.
    /// </summary>
    private const int MaxLoggedBytes = 2000;

    private volatile AccessRules? _access;

    public required WalEndpoint Wal { get; init; }

    public required EventEndpoints? Events { get; init; }
    public required DoctorEndpoints Doctor { get; init; }

    /// <summary>The access rules in force; null until they are set.</summary>
    public AccessRules? Access => _access;

    /// <summary>
    /// Replaces the access rules. State-changing requests are rejected until the first call of this method.
    /// </summary>
    public void SetAccessRules(AccessRules access) => _access = access;

    public ValueTask<HttpReply> RouteAsync(RestRequest request) =>
        request.Method switch
        {
            "HEAD" or "OPTIONS" => ValueTask.FromResult(HttpReply.StatusOnly(status.GetHealthCode(request.Target))),
            "GET" => GetAsync(request, request.Target),
            _ => AuthorizeAndDispatchAsync(request),
        };

    private ValueTask<HttpReply> GetAsync(RestRequest request, RequestTarget target) =>
        target.FirstSegment switch
        {
            "liveness" => ValueTask.FromResult(status.GetLiveness()),
            "readiness" => ValueTask.FromResult(status.GetReadiness(target)),
            "patroni" => status.GetStatusAsync(),
            "why" => status.GetWhyAsync(),
            "cluster" => status.GetClusterAsync(),
            "history" => status.GetHistoryAsync(),
            "events" when Events is not null => ValueTask.FromResult(Events.Get(target)),
            "config" when _access is { } access => GetConfigAsync(request, access),
            "metrics" => ValueTask.FromResult(status.GetMetrics()),
            "failsafe" => ValueTask.FromResult(status.GetFailsafe()),
            _ => ValueTask.FromResult(status.GetHealth(target)),
        };

    /// <summary>Any client may read the document, but only one that may change it sees its secrets.</summary>
    private async ValueTask<HttpReply> GetConfigAsync(RestRequest request, AccessRules access)
    {
        var refusal = access.RequiresCredentials
            ? await access.AuthorizeAsync(request, status.GetRecentCluster(), isFailsafe: false, request.StoppingToken)
            : null;
        if (refusal is { Code: not 401 } && request.Authorization is not null)
        {
            RestLog.LoginRefused(logger, request.RemoteAddress, Encoding.UTF8.GetString(refusal.Body.Span));
        }

        return refusal is { Code: 429 }
            ? refusal
            : await status.GetConfigAsync(access.GetConfigAccess(request, isAuthorized: refusal is null));
    }

    private async ValueTask<HttpReply> AuthorizeAndDispatchAsync(RestRequest request)
    {
        var (method, endpoint) = (request.Method, request.Target.FirstSegment);
        var isKnown = (method, endpoint) switch
        {
            ("PUT" or "PATCH", "config") or ("POST", "events") => true,
            ("DELETE", "restart" or "switchover") => true,
            ("POST", "reload" or "restart" or "reinitialize" or "switchover" or "failover") => true,
            ("POST", "check-promotion" or "check-config") => true,
            ("POST", DiagnosisReply.Path or SupportFile.Path or SwitchoverBlockers.Path) => true,
            ("POST", "failsafe" or "wal" or "sigterm" or "citus" or "mpp") => true,
            _ => false,
        };
        if (!isKnown || _access is not { } access)
        {
            return HttpReply.Unsupported(method);
        }

        var isFailsafe = endpoint == "failsafe" && failsafe.IsEnabled;
        var cluster = isFailsafe ? failsafe.GetLastKnownCluster() : status.GetRecentCluster();
        var refusal = await access.AuthorizeAsync(request, cluster, isFailsafe, request.StoppingToken);
        var reply = refusal ?? await DispatchActionAsync(request, access, method, endpoint);
        if (endpoint == DiagnosisReply.Path && reply.Code == 200)
        {
            return reply; // The request changes nothing, and a monitoring system repeats it.
        }

        var isTextMessage = reply is { Shape: ReplyShape.Full, ContentType: not "application/json" };
        var logged = reply.Body[..Math.Min(reply.Body.Length, MaxLoggedBytes)];
        var text = isTextMessage ? Encoding.UTF8.GetString(logged.Span).ReplaceLineEndings(" ") : "";
        Action<ILogger, string, string, string, int, string> log = reply.Code is 401 or 403 or 429
            ? RestLog.AccessDenied
            : RestLog.ActionCompleted;
        log(logger, method, endpoint, request.RemoteAddress?.ToString() ?? "", reply.Code, text);
        return reply;
    }

    private async ValueTask<HttpReply> DispatchActionAsync(
        RestRequest request,
        AccessRules access,
        string method,
        string endpoint
    ) =>
        (method, endpoint) switch
        {
            ("PATCH", _) => await PatchConfigAsync(request, access.GetConfigAccess(request, isAuthorized: true)),
            ("PUT", _) => await PutConfigAsync(request, access.GetConfigAccess(request, isAuthorized: true)),
            ("DELETE", "switchover") => await CancelSwitchoverAsync(request),
            ("DELETE", "restart") => await restarts.CancelAsync(request),
            (_, "restart") => await restarts.RestartAsync(request),
            (_, "reinitialize") => await restarts.ReinitializeAsync(request),
            (_, "switchover") => await operators.SwitchoverAsync(request, isFailover: false),
            (_, "failover") => await operators.SwitchoverAsync(request, isFailover: true),
            (_, "check-promotion") => await operators.CheckPromotionAsync(request.StoppingToken),
            (_, "check-config") => await CheckConfigAsync(request, access.GetConfigAccess(request, isAuthorized: true)),
            (_, "reload") => operators.Reload(request.GetOrigin()),
            (_, "events") when Events is not null => await Events.NoteAsync(request),
            (_, DiagnosisReply.Path) => await Doctor.DiagnoseAsync(request, access),
            (_, SupportFile.Path) => await Doctor.GetSupportFilesAsync(request, access),
            (_, SwitchoverBlockers.Path) => await Doctor.GetBlockersAsync(request, access),
            // As in Patroni on Linux, the request is acknowledged but has no effect. Patroni acts on it only on
            // Windows.
            (_, "sigterm") => HttpReply.Text(202, "shutdown scheduled"),
            (_, "failsafe") => await failsafe.HandleAsync(request, access),
            (_, "wal") => await Wal.HandleAsync(request),
            _ => HttpReply.Unsupported(method),
        };

    private async ValueTask<HttpReply> CancelSwitchoverAsync(RestRequest request)
    {
        var reply = await operators.CancelSwitchoverAsync(request.StoppingToken);
        if (reply.Code == 200)
        {
            Events?.Recorder.RecordRequest("the scheduled switchover was canceled", request.GetOrigin());
        }

        return reply;
    }

    /// <summary>Returns the action that attributes a new dynamic configuration to the client.</summary>
    private Action<JsonObject> NoteConfigChange(RestRequest request) =>
        document => Events?.Recorder.NoteRequest(RequestSubjects.ForConfig(document), request.GetOrigin());

    private ValueTask<HttpReply> PatchConfigAsync(RestRequest request, ConfigAccess access) =>
        WithBodyAsync(request, (body, cancellationToken) =>
            config.PatchAsync(body, access, NoteConfigChange(request), cancellationToken)
        );

    private ValueTask<HttpReply> PutConfigAsync(RestRequest request, ConfigAccess access) =>
        WithBodyAsync(request, (body, cancellationToken) =>
            config.PutAsync(body, access, NoteConfigChange(request), cancellationToken)
        );

    private ValueTask<HttpReply> CheckConfigAsync(RestRequest request, ConfigAccess access) =>
        WithBodyAsync(request, (body, _) => config.Validator.CheckAsync(body, access));

    private static async ValueTask<HttpReply> WithBodyAsync(
        RestRequest request,
        Func<System.Text.Json.JsonElement, CancellationToken, ValueTask<HttpReply>> handler
    )
    {
        var (body, refusal) = await RequestBody.ReadAsync(request);
        if (body is null)
        {
            return refusal!; // ReadAsync returns either a body or a refusal.
        }

        return await handler(body.Value, request.StoppingToken);
    }
}
