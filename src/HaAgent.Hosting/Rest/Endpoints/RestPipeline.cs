using System.Diagnostics;
using HaAgent.Configuration.Options;
using HaAgent.Hosting.Rest.AccessControl;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Model.Settings;
using Microsoft.AspNetCore.Http.Features;

namespace HaAgent.Hosting.Rest.Endpoints;

/// <summary>The middleware of the REST API: Patroni's matching of paths, access rules and the action log.</summary>
/// <param name="getSettings">Returns the settings and the access rules in force.</param>
internal sealed class RestPipeline(
    Func<(RestApiOptions Options, AccessRules Access)> getSettings,
    RestClusterReader clusters,
    FailsafeEndpoint failsafe,
    TimeProvider clock,
    ILogger logger
)
{
    /// <summary>A response can be long, because it may echo the request body.</summary>
    private const int MaxLoggedLength = 2000;

    /// <summary>Returns the response to an unknown action. Clients of Patroni recognize its second sentence.</summary>
    public static HttpReply Unsupported(HttpRequest request) =>
        HttpReply.Text(501, $"Unsupported method ('{request.Method}'). Server does not support this operation");

    public void Configure(WebApplication application, IEnumerable<IRestEndpoints> groups)
    {
        var routes = application.MapGroup("").AddEndpointFilter(AwaitHandlerAsync);
        foreach (var group in groups)
        {
            group.Map(routes);
        }

        var depths = ((IEndpointRouteBuilder)application)
            .DataSources.SelectMany(source => source.Endpoints.OfType<RouteEndpoint>())
            .Select(endpoint => $"{endpoint.RoutePattern.RawText}".Trim('/').Split('/'))
            .ToLookup(segments => segments[0], segments => segments.Length);
        application.Use(
            (context, next) =>
            {
                SetPath(context, depths);
                return next(context);
            }
        );
        application.UseRouting();
        application.Use(HandleAsync);
    }

    /// <summary>As in Patroni, the first segment selects the endpoint, case-sensitively and without decoding.</summary>
    /// <param name="depths">The number of segments of each route, by its first segment.</param>
    private static void SetPath(HttpContext context, ILookup<string, int> depths)
    {
        var raw = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        var target = RequestTarget.Parse(context.Request.GetSession().OriginalTarget ?? raw);
        var depth = depths[target.FirstSegment].DefaultIfEmpty().Max();
        var segments = target.Path.TrimStart('/').Split('/', depth + 1).Take(depth);
        context.Features.Set(target);
        context.Request.Path = new PathString("/" + string.Join('/', segments));
        // RequestHead.Repair has replaced the target, so Kestrel has not seen the query.
        if (target.Raw != raw)
        {
            context.Request.QueryString = QueryString.Create(target.Query!);
        }
    }

    private static AccessLevel GetLevel(HttpContext context) =>
        (context.GetEndpoint()?.Metadata.OfType<AccessLevel>() ?? []).LastOrDefault(AccessLevel.Operator);

    /// <summary>Returns to the client's lane if the handler had to wait.</summary>
    private static async ValueTask<object?> AwaitHandlerAsync(
        EndpointFilterInvocationContext invocation,
        EndpointFilterDelegate next
    )
    {
        var handling = next(invocation);
        if (handling.IsCompleted)
        {
            return await handling;
        }

        // An evicted connection must free its memory now, not when the DCS times out. An action is never abandoned.
        var client = invocation.HttpContext.Request.GetSession().Client;
        var isPublic = GetLevel(invocation.HttpContext) == AccessLevel.Public;
        var result = await handling.AsTask().WaitAsync(isPublic ? client.ConnectionClosed : CancellationToken.None);
        await client.NextTurn();
        return result;
    }

    private Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        var (options, access) = getSettings();
        context.Features.Set(access);
        SetHeaders(context, options);

        // Every path matches the health checks, so routing fails only because of the method.
        if (context.GetEndpoint() is not RouteEndpoint)
        {
            return Unsupported(context.Request).ExecuteAsync(context);
        }

        return GetLevel(context) == AccessLevel.Public ? next(context) : HandleActionAsync(context, next);
    }

    private async Task HandleActionAsync(HttpContext context, RequestDelegate next)
    {
        var client = context.Request.GetSession().Client;
        var isAuthorized = false;
        HttpReply? refusal;
        try
        {
            BeginAction(client, bodyBytes: 0);
            refusal = await AuthorizeAsync(context.Request);
            isAuthorized = refusal is null;
            if (isAuthorized)
            {
                await BufferBodyAsync(context.Request, client);
                await next(context);
            }
        }
        catch (RequestRefusedException e)
        {
            refusal = HttpReply.Text(e.Code, e.Message);
        }
        finally
        {
            client.EndAction();
        }

        if (refusal is not null)
        {
            await Task.Delay(refusal.Delay, clock, CancellationToken.None);
            await refusal.ExecuteAsync(context);
        }

        LogAction(context, isAuthorized);
    }

    private async ValueTask<HttpReply?> AuthorizeAsync(HttpRequest request)
    {
        // Public endpoints accept any bytes, because a rejected health check would take the node out of service.
        if (!RequestEncoding.IsValid(request.GetTarget().Raw, request.Headers))
        {
            return HttpReply.Text(400, "The target or a header has an invalid encoding");
        }

        var level = GetLevel(request.HttpContext);
        var isFailsafe = level == AccessLevel.Failsafe && failsafe.IsEnabled;
        var cluster = isFailsafe ? clusters.GetLastKnownCluster() : clusters.GetRecentCluster();
        var rules = AccessRules.For(request);
        var refusal = await rules.AuthorizeAsync(request, cluster, isFailsafe);
        return refusal is null && level == AccessLevel.Operator
            ? await rules.RefuseStrangerAsync(request, clusters.GetMemberUrls())
            : refusal;
    }

    /// <summary>Reads the whole body, so that a request with broken framing is never executed.</summary>
    private static async Task BufferBodyAsync(HttpRequest request, ClientConnection client)
    {
        // A slow sender must not count as an action in progress, or reserve memory for data that it has not sent.
        client.EndAction();
        var body = new MemoryStream();
        try
        {
            await request.Body.CopyToAsync(body, CancellationToken.None);
        }
        catch (IOException e) when (e is not BadHttpRequestException)
        {
            throw new BadHttpRequestException(e.Message, e);
        }

        body.Position = 0;
        request.Body = body;
        await client.NextTurn(); // Kestrel resumes the reader of a chunked body outside of the lane.
        BeginAction(client, body.Length);
    }

    private static void BeginAction(ClientConnection client, long bodyBytes)
    {
        if (!client.TryBeginAction(bodyBytes))
        {
            throw new RequestRefusedException(503, "Too many requests are in progress; try again later");
        }
    }

    private void LogAction(HttpContext context, bool isAuthorized)
    {
        var request = context.Request;
        var code = context.Response.StatusCode;
        if (code == 200 && GetLevel(context) == AccessLevel.Monitoring)
        {
            return;
        }

        var message = context.Features.Get<HttpReply>()?.Message ?? "";
        var text = message[..Math.Min(message.Length, MaxLoggedLength)].ReplaceLineEndings(" ");
        Action<ILogger, string, string, string, int, string> log =
            isAuthorized && code != 403 ? RestLog.ActionCompleted : RestLog.AccessDenied;
        log(logger, request.Method, request.GetTarget().FirstSegment, $"{request.GetAddress()}", code, text);
    }

    private static void SetHeaders(HttpContext context, RestApiOptions options)
    {
        var headers = context.Response.Headers;
        headers.XContentTypeOptions = "nosniff";
        headers.Server = options.ServerTokens switch
        {
            ServerTokens.Minimal => $"Patroni/{ProductVersion.Patroni}",
            ServerTokens.ProductOnly => "Patroni",
            ServerTokens.Original => $"HaAgent/{ProductVersion.Current}",
            _ => throw new UnreachableException(),
        };
        foreach (var (name, value) in context.Request.IsHttps ? options.HttpsExtraHeaders : options.HttpExtraHeaders)
        {
            // Kestrel would fail the request, even a health check, or use the wrong framing.
            var isFraming = name.ToLowerInvariant() is "content-length" or "transfer-encoding" or "connection";
            if (!isFraming && !value.AsSpan().ContainsAny('\r', '\n'))
            {
                headers[name] = value;
            }
        }
    }
}
