using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Kubernetes.Options;
using HaAgent.Dcs.Transport;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Kubernetes.Client;

/// <summary>Sends single requests to the API server, and throws <see cref="ApiException"/>. Thread-safe.</summary>
/// <remarks>
/// Each request in flight has its own HTTP/1.1 connection, which is closed after a timeout. A retry therefore does not
/// use the connection to a server that has failed.
/// </remarks>
internal sealed partial class ApiConnection(
    KubernetesOptions options,
    CacheTiming timing,
    TimeProvider clock,
    ILogger log
) : DcsConnection(timing, clock, log)
{
    private const int MaxResponseBytes = 64 << 20;
    private const string ServerListPath = "../default/endpoints/kubernetes";
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MinRequestTimeout = TimeSpan.FromSeconds(1);

    private readonly HttpClient _http = CreateClient(options.Access);
    private readonly RepeatFilter _rejections = new(OutageReporter.ReminderInterval, clock);

    /// <summary>The API servers that have not failed, for <c>bypass_api_service</c>. The first one is in use.</summary>
    private volatile Uri[] _servers = [];
    private volatile bool _hasServerFailed;
    private bool _bypassesService = options.BypassesService;

    public KubernetesOptions Options { get; } = options;

    public Uri Server => _servers.FirstOrDefault(Options.Access.Server);

    /// <summary>The error of the last failed request, other than a conflict.</summary>
    public ApiException? LastError { get; private set; }

    public TimeSpan RequestTimeout =>
        TimeSpan.FromTicks(Math.Max(MinRequestTimeout.Ticks, Timing.RetryTimeout.Ticks / 2));

    public static HttpClient CreateClient(ApiAccess access) =>
        (access.CreateHandler?.Invoke() ?? DcsHttpHandler.Create(ConnectTimeout, access.Tls)).ToClient(
            MaxResponseBytes
        );

    /// <summary>Returns the path of the objects that match a selector, by default that of the cluster.</summary>
    public string GetListPath(string resource, string? selector = null) =>
        $"{resource}?labelSelector={Uri.EscapeDataString(selector ?? Options.Selector)}";

    /// <summary>Reads an object or a list. The read is linearizable, because it names no version.</summary>
    public async Task<T> GetAsync<T>(string path, JsonTypeInfo<T> type, DcsCall call)
        where T : class => Parse(await SendAsync(HttpMethod.Get, path, body: null, call), type);

    /// <param name="path">The path relative to the namespace, such as <c>pods/db-0</c>.</param>
    /// <returns>The body of a successful response.</returns>
    public async Task<string> SendAsync(HttpMethod method, string path, JsonObject? body, DcsCall call)
    {
        var sentAt = Now;
        if (call.Deadline <= sentAt)
        {
            throw ApiException.TimedOut();
        }

        using var timer = new TimeoutScope(
            Instant.Min(call.Deadline, sentAt + RequestTimeout) - sentAt,
            Clock,
            call.Cancellation
        );
        using var request = CreateRequest(method, path, body);

        // Behind the Service, only a new connection can reach another API server.
        request.Headers.ConnectionClose = _hasServerFailed;
        try
        {
            using var response = await _http.SendAsync(request, timer.Token);
            RecordRoundTrip(Now - sentAt);
            await ThrowIfFailedAsync(request, response, timer.Token);
            _hasServerFailed = false;
            return Encoding.UTF8.GetString(await response.Content.ReadAsByteArrayAsync(timer.Token));
        }
        catch (Exception e) when (IsNetworkError(e))
        {
            call.Cancellation.ThrowIfCancellationRequested();
            throw Record(request, timer.HasTimedOut ? ApiException.TimedOut() : ApiException.FromNetworkError(e));
        }
    }

    /// <summary>Reports the changes after a version, until the stream ends or has an event that is no change.</summary>
    public async Task WatchAsync(
        HttpClient http,
        string resource,
        long version,
        Action<WatchEvent> onChange,
        CancellationToken cancellationToken
    )
    {
        using var request = CreateRequest(
            HttpMethod.Get,
            $"{GetListPath(resource)}&watch=true&resourceVersion={version}",
            body: null
        );
        request.Version = HttpVersion.Version20;
        try
        {
            using var response = await http.SendAsync(
                request,
                HttpCompletionOption.ResponseHeadersRead,
                cancellationToken
            );
            await ThrowIfFailedAsync(request, response, cancellationToken);
            using var reader = new StreamReader(await response.Content.ReadAsStreamAsync(cancellationToken));
            while (await reader.ReadLineAsync(cancellationToken) is { } line)
            {
                var change = JsonInput.Deserialize(line, ApiJson.Default.WatchEvent);
                if (change?.Type is not ("ADDED" or "MODIFIED" or "DELETED"))
                {
                    return;
                }

                onChange(change);
            }
        }
        catch (Exception e) when (IsNetworkError(e))
        {
            // The read that precedes the next watch reports the cause if it persists.
        }
    }

    /// <summary>With <c>bypass_api_service</c>, asks the Service for the API servers if none is left.</summary>
    public async Task DiscoverServersAsync(DcsCall call)
    {
        if (!_bypassesService || _servers.Length > 0)
        {
            return;
        }

        try
        {
            var servers =
                from subset in (await GetAsync(ServerListPath, ApiJson.Default.ServiceEndpoints, call)).Subsets ?? []
                from port in subset.Ports ?? []
                from address in subset.Addresses ?? []
                where port.Name == "https"
                select new UriBuilder(Uri.UriSchemeHttps, address.Ip, port.Port).Uri;
            _servers = [.. servers.Shuffle()];
        }
        catch (ApiException e) when (e.IsPermanent)
        {
            _bypassesService = false;
            Notices.Add($"kubernetes.bypass_api_service is ignored: {e.Message}");
        }
    }

    /// <exception cref="ApiException">The text is not an object of this type.</exception>
    public T Parse<T>(string json, JsonTypeInfo<T> type)
        where T : class
    {
        if (JsonInput.Deserialize(json, type) is { } parsed)
        {
            return parsed;
        }

        var error = new ApiException("the response is not a Kubernetes object; check the address of the API server");
        LastError = error;
        throw error;
    }

    /// <summary>Records a permanent error, and logs it unless it was logged recently.</summary>
    public void ReportRejection(ApiException error)
    {
        LastError = error;
        if (_rejections.IsFirst(error.Message))
        {
            LogRejection(Log, error.Message);
        }
    }

    public override void Dispose() => _http.Dispose();

    private static bool IsNetworkError(Exception e) =>
        e is HttpRequestException or IOException or OperationCanceledException or ObjectDisposedException;

    private HttpRequestMessage CreateRequest(HttpMethod method, string path, JsonObject? body)
    {
        var request = new HttpRequestMessage(method, new Uri(Server, $"api/v1/namespaces/{Options.Namespace}/{path}"));
        request.Headers.TryAddWithoutValidation("User-Agent", $"haagent/{ProductVersion.Current}");
        if (Options.Access.GetAuthorization() is { } authorization)
        {
            request.Headers.TryAddWithoutValidation("Authorization", authorization);
        }

        if (body is not null)
        {
            var type = method == HttpMethod.Patch ? "application/merge-patch+json" : "application/json";
            request.Content = new StringContent(JsonText.Compact(body), Encoding.UTF8, type);
        }

        return request;
    }

    private async Task ThrowIfFailedAsync(
        HttpRequestMessage request,
        HttpResponseMessage response,
        CancellationToken cancellationToken
    )
    {
        if (!response.IsSuccessStatusCode)
        {
            var body = Encoding.UTF8.GetString(await response.Content.ReadAsByteArrayAsync(cancellationToken));
            throw Record(request, ApiException.FromResponse(request.Method, response, body, Options.RetriableCodes));
        }
    }

    private ApiException Record(HttpRequestMessage request, ApiException error)
    {
        // Even a denial can be specific to one server, for example while it starts.
        if (!error.IsConflict)
        {
            // ReportRejection records a permanent error, unless the caller tolerates it.
            if (!error.IsPermanent)
            {
                LastError = error;
            }

            _hasServerFailed = true;
            _servers = Array.FindAll(_servers, server => server.Authority != request.RequestUri?.Authority);
        }

        return error;
    }

    [LoggerMessage(EventId = 3800, Level = LogLevel.Error, Message = "A request to Kubernetes cannot succeed: {Cause}")]
    private static partial void LogRejection(ILogger log, string cause);
}
