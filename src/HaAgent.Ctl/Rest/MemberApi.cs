using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Tls;
using HaAgent.Core.Cluster;
using HaAgent.Core.Settings;
using Polly;
using Polly.Retry;

namespace HaAgent.Ctl.Rest;

/// <summary>Calls to members' REST servers (cli.md 8).</summary>
internal sealed class MemberApi(CtlOptions settings, TimeProvider clock) : IDisposable
{
    /// <summary>For calls that the member answers at once.</summary>
    public static readonly TimeSpan Promptly = TimeSpan.FromSeconds(30);

    /// <summary>For calls that last as long as a restart of PostgreSQL: its shutdown checkpoint and its recovery may take very long.</summary>
    public static readonly TimeSpan Patiently = TimeSpan.FromHours(6);

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Without a connection nothing was sent, so it is safe to ask again. An agent that restarts is back after a moment.</summary>
    private readonly ResiliencePipeline _untilConnected = new ResiliencePipelineBuilder { TimeProvider = clock }
        .AddRetry(
            new RetryStrategyOptions
            {
                ShouldHandle = new PredicateBuilder()
                    .Handle<SocketException>()
                    .Handle<HttpRequestException>(failure =>
                        failure.HttpRequestError == HttpRequestError.ConnectionError
                    ),
                MaxRetryAttempts = 3,
                Delay = TimeSpan.FromMilliseconds(200),
            }
        )
        .Build();

    private readonly HttpClient _http = new(Handler(settings))
    {
        Timeout = Timeout.InfiniteTimeSpan,
        MaxResponseContentBufferSize = 4 << 20,
    };

    /// <summary>Read by the first request that needs them.</summary>
    public Lazy<BasicCredentials?> Credentials { get; init; } = new(settings.Authentication);

    /// <param name="endpoint">Takes the place of the path in the member's <c>api_url</c>, e.g. <c>config</c>.</param>
    /// <param name="patience">How long the member may work on it.</param>
    public async Task<ApiAnswer> SendAsync(
        HttpMethod method,
        Member member,
        string endpoint,
        JsonObject? body,
        TimeSpan patience,
        CancellationToken stop
    )
    {
        if (Url(member, endpoint) is not { } url)
        {
            return new ApiAnswer.Unreachable(
                member.ApiUrl is null
                    ? $"{member.Name} has published no api_url"
                    : $"{member.Name} has published an api_url that is not a URL: {member.ApiUrl}"
            );
        }

        if (CredentialsFor(method) is not null && !settings.MaySendCredentialsTo(url))
        {
            return new ApiAnswer.Unreachable(
                $"{url.Authority} does not use TLS, so the password is not sent there. "
                    + "Set restapi.certfile on that member, or use --insecure"
            );
        }

        using var deadline = new CancellationTokenSource(patience, clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, deadline.Token);
        try
        {
            return await _untilConnected.ExecuteAsync(ask => AskAsync(method, url, body, ask), either.Token);
        }
        catch (Exception failure) when (failure is SocketException or HttpRequestException)
        {
            return new ApiAnswer.Unreachable(PrintableText.Escape(Reason(failure)) + TlsAdvice(failure));
        }
        catch (OperationCanceledException) when (deadline.IsCancellationRequested && !stop.IsCancellationRequested)
        {
            return new ApiAnswer.Silent(patience);
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            return new ApiAnswer.Unreachable(
                FormattableString.Invariant(
                    $"no connection to {url.Authority} within {ConnectTimeout.TotalSeconds:0} seconds"
                )
            );
        }
    }

    public void Dispose() => _http.Dispose();

    private async ValueTask<ApiAnswer> AskAsync(HttpMethod method, Uri url, JsonObject? body, CancellationToken stop)
    {
        using var request = Request(method, url, body);
        using var response = await _http.SendAsync(request, stop);

        // As bytes, because the client throws for an unknown charset. Commands print the text.
        var text = Encoding.UTF8.GetString(await response.Content.ReadAsByteArrayAsync(stop));
        var printable = PrintableText.Escape(text.Replace("\r\n", "\n", StringComparison.Ordinal), keep: "\n\t");
        return new ApiAnswer.Answered((int)response.StatusCode, printable);
    }

    private HttpRequestMessage Request(HttpMethod method, Uri url, JsonObject? body)
    {
        var request = new HttpRequestMessage(method, url);
        request.Headers.UserAgent.Add(new("haagentctl", ProductVersion.Own));
        if (CredentialsFor(method) is { } who)
        {
            request.Headers.TryAddWithoutValidation("Authorization", who.ToHeader());
        }

        if (body is not null)
        {
            request.Content = new StringContent(JsonText.Compact(body), Encoding.UTF8, "application/json");
        }

        return request;
    }

    private BasicCredentials? CredentialsFor(HttpMethod method) =>
        CtlOptions.NeedsCredentials(method) ? Credentials.Value : null;

    private static Uri? Url(Member member, string endpoint) =>
        Uri.TryCreate(member.ApiUrl, UriKind.Absolute, out var published) && published.Scheme is "http" or "https"
            ? new UriBuilder(published.Scheme, published.Host, published.Port, endpoint).Uri
            : null;

    private static string Reason(Exception failure) =>
        failure.InnerException is { } cause && !failure.Message.Contains(cause.Message, StringComparison.Ordinal)
            ? $"{failure.Message} {cause.Message}"
            : failure.Message;

    private static string TlsAdvice(Exception failure) =>
        failure.InnerException is AuthenticationException
            ? " (ctl.cacert must hold the CA that signs the member's certificate, which must name the host of its api_url)"
            : "";

    private static SocketsHttpHandler Handler(CtlOptions settings) =>
        new()
        {
            UseProxy = false, // members are in the same network; Patroni uses no proxy either
            UseCookies = false,
            AllowAutoRedirect = false,
            ConnectTimeout = ConnectTimeout,
            SslOptions = MemberTls.Options(settings),
        };
}
