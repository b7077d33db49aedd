using HaAgent.Features.Web.Monitoring;
using HaAgent.Hosting.Rest;
using HaAgent.Hosting.Rest.AccessControl;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Model.Values;

namespace HaAgent.Features.Web.Access;

/// <summary>Whether the page offers actions.</summary>
/// <param name="ReadOnlyReason">Why the page offers no actions; null if it offers them.</param>
/// <param name="NeedsPassword">Whether an action needs the user name and the password of the REST API.</param>
internal sealed record PageAccess(string? ReadOnlyReason, bool NeedsPassword);

/// <summary>Sets the security headers of every response, and applies the REST API's access rules to actions.</summary>
/// <remarks>Every request with a method other than GET or HEAD is an action, whatever its path.</remarks>
internal sealed class WebSecurity(RestApi rest, WebOptions options, MonitorSources sources, ILogger logger)
{
    /// <summary>
    /// Allows only the page's own files, and no inline code. Trusted Types make the browser refuse markup from any
    /// source other than the constant templates of lit-html.
    /// </summary>
    private const string ContentSecurityPolicy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
        + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
        + "require-trusted-types-for 'script'; trusted-types lit-html";

    private const string ReadOnlyBySetting = "The page is read-only, because haagent.web.read_only is set.";

    private const string ReadOnlyWithoutAuthentication =
        "The page is read-only, because neither restapi.authentication nor restapi.verify_client is set.";

    public PageAccess Access => DescribeAccess(rest.Access);

    /// <summary>Describes the sender of an authorized action, for the log and the event journal.</summary>
    public string DescribeOperator(HttpContext context) =>
        $"{rest.Access.Username ?? "operator"} (web page, {context.Request.GetAddress()})";

    public async Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        SetHeaders(context.Response.Headers);
        if (await FindRefusalAsync(context.Request) is not { } refusal)
        {
            await next(context);
            return;
        }

        // The response has no WWW-Authenticate header. The browser would otherwise ask for the password itself, and
        // then keep sending it with every request.
        WebLog.AccessDenied(logger, context.Request.GetAddress(), refusal.Code, refusal.Message);
        await HttpReply.Text(refusal.Code, refusal.Message).ExecuteAsync(context);
    }

    private async ValueTask<HttpReply?> FindRefusalAsync(HttpRequest http)
    {
        // All checks must use the same rules, because a reload may remove the authentication between them.
        var rules = rest.Access;

        // With DNS rebinding, another site's page could read the responses. A browser always sends the header.
        var host = new HostString(http.Headers.Host.ToString()).Host;
        if (host.Length > 0 && !rules.IsOwnHost(host) && !options.AllowsHost(host))
        {
            return HttpReply.Text(403, "Unknown host name. Add it to haagent.web.allowed_hosts");
        }

        if (HttpMethods.IsGet(http.Method) || HttpMethods.IsHead(http.Method))
        {
            return null;
        }

        if (DescribeAccess(rules).ReadOnlyReason is { } reason)
        {
            return HttpReply.Text(403, reason);
        }

        var cluster = sources.Status.Latest?.GetRecentCluster(Instant.Now(sources.Clock));
        return await rules.AuthorizeAsync(http, cluster, isFailsafe: false);
    }

    private PageAccess DescribeAccess(AccessRules rules)
    {
        if (options.IsReadOnly)
        {
            return new(ReadOnlyBySetting, NeedsPassword: false);
        }

        return new(rules.RequiresCredentials ? null : ReadOnlyWithoutAuthentication, rules.Username is not null);
    }

    private static void SetHeaders(IHeaderDictionary headers)
    {
        headers.ContentSecurityPolicy = ContentSecurityPolicy;
        headers.XContentTypeOptions = "nosniff";
        headers.CacheControl = "no-store";
        headers["Cross-Origin-Resource-Policy"] = "same-origin";

        // With "no-referrer", a browser would send "Origin: null", which the origin check refuses.
        headers["Referrer-Policy"] = "same-origin";
    }
}
