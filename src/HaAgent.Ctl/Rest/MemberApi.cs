using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Tls;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Net;
using Polly;
using Polly.Retry;

namespace HaAgent.Ctl.Rest;

/// <summary>The HTTP client for the members' REST APIs.</summary>
internal sealed class MemberApi(CtlOptions settings, TimeProvider clock) : IDisposable
{
    /// <summary>The timeout for requests that a member handles immediately.</summary>
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The timeout for long operations such as a restart, whose shutdown checkpoint and recovery can take hours.
    /// </summary>
    public static readonly TimeSpan LongOperationTimeout = TimeSpan.FromHours(6);

    private const int MaxResponseBytes = 4 * 1024 * 1024;

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Retries failed connection attempts, so that a command can succeed while the member's agent is restarting.
    /// Retrying is safe because no request has been sent yet.
    /// </summary>
    private readonly ResiliencePipeline _connectRetry = new ResiliencePipelineBuilder { TimeProvider = clock }
        .AddRetry(
            new RetryStrategyOptions
            {
                ShouldHandle = new PredicateBuilder()
                    .Handle<SocketException>()
                    .Handle<HttpRequestException>(exception =>
                        exception.HttpRequestError == HttpRequestError.ConnectionError
                    ),
                MaxRetryAttempts = 3,
                Delay = TimeSpan.FromMilliseconds(200),
            }
        )
        .Build();

    private long _credentialsVersion = CredentialFiles.Shared.Version;
    private volatile HttpClient _http = CreateClient(settings);

    /// <summary>The REST API credentials. They are loaded by the first request that needs them.</summary>
    public Lazy<BasicCredentials?> Credentials { get; init; } = new(settings.Authentication);

    /// <summary>The operator and the reason, which accompany each state-changing request.</summary>
    public RequestOrigin Origin { get; init; } = RequestOrigin.Unknown;

    /// <summary>Sends a request to a member. Network errors and timeouts are returned, not thrown.</summary>
    /// <param name="endpoint">
    /// The path to request, such as <c>config</c>. It replaces the path in the member's <c>api_url</c>.
    /// </param>
    /// <param name="timeout">The timeout for the whole request, including retries.</param>
    public Task<MemberApiResult> SendAsync(
        HttpMethod method,
        Member member,
        string endpoint,
        JsonObject? body,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => SendAsync(_connectRetry, (method, member, endpoint, body), timeout, cancellationToken);

    /// <summary>Sends a GET request without retries, so that a member that is down does not delay a report.</summary>
    public Task<MemberApiResult> GetOnceAsync(
        Member member,
        string endpoint,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => SendAsync(ResiliencePipeline.Empty, (HttpMethod.Get, member, endpoint, null), timeout, cancellationToken);

    private async Task<MemberApiResult> SendAsync(
        ResiliencePipeline retry,
        (HttpMethod Method, Member Member, string Endpoint, JsonObject? Body) request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var (method, member, endpoint, body) = request;
        if (BuildUrl(member, endpoint) is not { } url)
        {
            return new MemberApiResult.Unreachable(
                member.ApiUrl is null
                    ? $"{member.Name} has published no api_url"
                    : $"{member.Name} has published an api_url that is not a URL: {member.ApiUrl}"
            );
        }

        if (GetCredentials(method) is not null && !settings.MaySendCredentialsTo(url))
        {
            return new MemberApiResult.Unreachable(
                $"{url.Authority} does not use TLS, so the password is not sent there. "
                    + "Set restapi.certfile on that member, or use --insecure"
            );
        }

        await HostResolver.Shared.PrepareAsync(url, cancellationToken);
        using var deadline = new CancellationTokenSource(timeout, clock);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, deadline.Token);
        try
        {
            return await retry.ExecuteAsync(
                attemptToken => SendOnceAsync(method, url, body, attemptToken),
                linked.Token
            );
        }
        catch (Exception exception) when (exception is SocketException or HttpRequestException)
        {
            var reason = PrintableText.Escape(DescribeFailure(exception)) + GetTlsHint(exception);
            return IsConnectFailure(exception)
                ? new MemberApiResult.Unreachable(reason)
                : new MemberApiResult.NoResponse(reason);
        }
        catch (OperationCanceledException)
            when (deadline.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            return new MemberApiResult.NoResponse(
                FormattableString.Invariant($"no answer within {timeout.TotalSeconds:0} seconds")
            );
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return new MemberApiResult.Unreachable(
                FormattableString.Invariant(
                    $"no connection to {url.Authority} within {ConnectTimeout.TotalSeconds:0} seconds"
                )
            );
        }
    }

    public void Dispose() => _http.Dispose();

    private async ValueTask<MemberApiResult> SendOnceAsync(
        HttpMethod method,
        Uri url,
        JsonObject? body,
        CancellationToken cancellationToken
    )
    {
        var version = CredentialFiles.Shared.Version;
        if (Interlocked.Exchange(ref _credentialsVersion, version) != version)
        {
            // The old client may be in use. Its idle connections close by themselves.
            _http = CreateClient(settings);
        }

        using var request = CreateRequest(method, url, body);
        using var response = await _http.SendAsync(request, cancellationToken);

        // Read bytes, because ReadAsStringAsync throws for an unknown charset. Escape control characters, because
        // commands print the response to the terminal.
        var text = Encoding.UTF8.GetString(await response.Content.ReadAsByteArrayAsync(cancellationToken));
        var printable = PrintableText.Escape(text.Replace("\r\n", "\n", StringComparison.Ordinal), keep: "\n\t");
        return new MemberApiResult.Responded((int)response.StatusCode, printable);
    }

    private HttpRequestMessage CreateRequest(HttpMethod method, Uri url, JsonObject? body)
    {
        var request = new HttpRequestMessage(method, url);
        request.Headers.UserAgent.Add(new ProductInfoHeaderValue("haagentctl", ProductVersion.Current));
        if (GetCredentials(method) is { } credentials)
        {
            request.Headers.TryAddWithoutValidation("Authorization", credentials.ToHeader());
        }

        if (CtlOptions.NeedsCredentials(method))
        {
            AddEncodedHeader(request, RequestOrigin.OperatorHeader, Origin.Operator);
            AddEncodedHeader(request, RequestOrigin.ReasonHeader, Origin.Reason);
        }

        if (body is not null)
        {
            request.Content = new StringContent(JsonText.Compact(body), Encoding.UTF8, "application/json");
        }

        return request;
    }

    private static void AddEncodedHeader(HttpRequestMessage request, string name, string? value)
    {
        if (value is not null)
        {
            request.Headers.Add(name, Uri.EscapeDataString(value));
        }
    }

    private BasicCredentials? GetCredentials(HttpMethod method) =>
        CtlOptions.NeedsCredentials(method) ? Credentials.Value : null;

    private static Uri? BuildUrl(Member member, string endpoint) =>
        Uri.TryCreate(member.ApiUrl, UriKind.Absolute, out var published) && published.Scheme is "http" or "https"
            ? new Uri(new UriBuilder(published.Scheme, published.Host, published.Port).Uri, endpoint)
            : null;

    /// <summary>Returns whether the failure proves that the request was not sent.</summary>
    private static bool IsConnectFailure(Exception exception) =>
        exception
            is SocketException
                or HttpRequestException
                {
                    HttpRequestError: HttpRequestError.NameResolutionError
                        or HttpRequestError.ConnectionError
                        or HttpRequestError.SecureConnectionError,
                };

    private static string DescribeFailure(Exception exception)
    {
        if (TlsErrorText.TryDescribe(exception) is { } tlsError)
        {
            return $"TLS failed: {tlsError}";
        }

        return
            exception.InnerException is { } cause
            && !exception.Message.Contains(cause.Message, StringComparison.Ordinal)
            ? $"{exception.Message} {cause.Message}"
            : exception.Message;
    }

    private static string GetTlsHint(Exception exception) =>
        exception.InnerException is AuthenticationException
            ? " (ctl.cacert must hold the CA of the member's certificate, which must match the host in api_url)"
            : "";

    private static HttpClient CreateClient(CtlOptions settings) =>
        new(CreateHandler(settings))
        {
            Timeout = Timeout.InfiniteTimeSpan,
            MaxResponseContentBufferSize = MaxResponseBytes,
        };

    private static SocketsHttpHandler CreateHandler(CtlOptions settings) =>
        new()
        {
            UseProxy = false, // like Patroni, connect to members directly
            UseCookies = false,
            AllowAutoRedirect = false,
            ConnectTimeout = ConnectTimeout,
            ConnectCallback = async (context, token) =>
                await new TcpConnector(ConnectTimeout).ConnectAsync(context.DnsEndPoint, token),
            SslOptions = MemberTls.CreateForCtl(settings),
        };
}
