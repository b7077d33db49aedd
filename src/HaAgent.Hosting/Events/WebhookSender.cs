using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Threading.Channels;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Tls;
using HaAgent.Diagnostics.Events;
using HaAgent.Model.Events;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Platform.Network;
using HaAgent.Platform.Threading;
using Polly;
using Polly.Retry;
using Polly.Timeout;

namespace HaAgent.Hosting.Events;

/// <summary>Posts events to one webhook in order, from a bounded queue. Thread-safe.</summary>
/// <remarks>
/// The headers and the signature follow the Standard Webhooks specification; see docs/diagnose/events.md.
/// </remarks>
internal sealed class WebhookSender : IDisposable
{
    private const int QueueLength = 256;
    private const int MaxResponseDrainBytes = 64 * 1024;

    /// <summary>
    /// With delays that double from one second to one minute, the retries last for about ten minutes.
    /// </summary>
    private const int MaxRetries = 14;

    private readonly string _scope;
    private readonly TimeProvider _clock;
    private readonly ILogger _logger;
    private readonly Channel<ClusterEvent> _queue;
    private readonly ResiliencePipeline<int> _pipeline;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _delivery;
    private volatile Endpoint _endpoint;

    /// <exception cref="ConfigurationException">The CA file is unusable.</exception>
    public WebhookSender(WebhookOptions options, string scope, TimeProvider clock, ILogger logger)
    {
        _scope = scope;
        _clock = clock;
        _logger = logger;
        _endpoint = CreateEndpoint(options);
        _queue = Channel.CreateBounded<ClusterEvent>(
            new BoundedChannelOptions(QueueLength) { FullMode = BoundedChannelFullMode.DropOldest },
            dropped => JournalLog.WebhookEventDropped(logger, dropped.Id, Name, "too many events are waiting")
        );
        _pipeline = new ResiliencePipelineBuilder<int> { TimeProvider = clock }
            .AddRetry(CreateRetryOptions())
            .AddTimeout(new TimeoutStrategyOptions { TimeoutGenerator = _ => new(Options.Timeout) })
            .Build();
        _delivery = Task.Run(DeliverAllAsync).Observe("sending events to a webhook", _logger);
    }

    public WebhookOptions Options => _endpoint.Options;

    private string Name => Options.ToString();

    /// <summary>Returns the value of the header <c>webhook-signature</c>.</summary>
    public static string Sign(ReadOnlySpan<byte> key, string id, string timestamp, string body) =>
        "v1," + Convert.ToBase64String(HMACSHA256.HashData(key, Encoding.UTF8.GetBytes($"{id}.{timestamp}.{body}")));

    /// <summary>Creates the TLS options, which verify both the chain and the host name.</summary>
    /// <exception cref="ConfigurationException">The CA file is unusable.</exception>
    public static System.Net.Security.SslClientAuthenticationOptions CreateTlsOptions(WebhookOptions options) =>
        MemberTls.CreateForCtl(
            new CtlOptions { CaCertificateFile = options.CaCertificateFile, CaSetting = $"{options.Setting}.cacert" }
        );

    /// <summary>Applies reloaded settings to all later attempts, including those for queued events.</summary>
    /// <exception cref="ConfigurationException">The CA file is unusable.</exception>
    /// <remarks>
    /// The old client is not disposed, because it may be in use. It keeps no idle connections.
    /// </remarks>
    public void ApplyOptions(WebhookOptions options) => _endpoint = CreateEndpoint(options);

    /// <summary>Queues the event if its kind is selected. Never blocks.</summary>
    public void Send(ClusterEvent entry)
    {
        if (Options.Kinds.Contains(entry.Kind))
        {
            _queue.Writer.TryWrite(entry);
        }
    }

    /// <summary>Stops accepting events, and completes when the queue is empty.</summary>
    public Task DrainAsync()
    {
        _queue.Writer.TryComplete();
        return _delivery;
    }

    public void Dispose()
    {
        _queue.Writer.TryComplete();
        _stop.Cancel();
        _endpoint.Client.Dispose();
    }

    private static Endpoint CreateEndpoint(WebhookOptions options)
    {
        var handler = new SocketsHttpHandler
        {
            UseCookies = false,
            AllowAutoRedirect = false,
            ActivityHeadersPropagator = null,
            ConnectTimeout = options.Timeout,
            ConnectCallback = async (context, token) =>
                await new TcpConnector(options.Timeout).ConnectAsync(context.DnsEndPoint, token),
            MaxResponseDrainSize = MaxResponseDrainBytes,
            // An HTTP/1.0 server closes the connection without announcing it, so a reused connection would fail.
            PooledConnectionLifetime = TimeSpan.Zero,
            SslOptions = CreateTlsOptions(options),
        };
        return new Endpoint(options, new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan });
    }

    private RetryStrategyOptions<int> CreateRetryOptions() =>
        new()
        {
            ShouldHandle = attempt => new(!_stop.IsCancellationRequested && IsTemporary(attempt.Outcome)),
            MaxRetryAttempts = MaxRetries,
            BackoffType = DelayBackoffType.Exponential,
            UseJitter = true,
            Delay = TimeSpan.FromSeconds(1),
            MaxDelay = TimeSpan.FromMinutes(1),
            OnRetry = retry =>
            {
                if (retry.AttemptNumber == 0)
                {
                    JournalLog.WebhookFailed(_logger, Name, retry.Context.OperationKey ?? "", Describe(retry.Outcome));
                }

                return default;
            },
        };

    private static bool IsTemporary(Outcome<int> outcome) =>
        outcome.Exception is not null
        || (HttpStatusCode)outcome.Result
            is HttpStatusCode.RequestTimeout
                or HttpStatusCode.TooManyRequests
                or >= HttpStatusCode.InternalServerError;

    private string Describe(Outcome<int> outcome) =>
        outcome.Exception switch
        {
            null => $"status code {outcome.Result}",
            _ when _stop.IsCancellationRequested => "the agent is exiting, or the webhook was removed",
            TimeoutRejectedException or OperationCanceledException =>
                $"no response within {Options.Timeout.TotalSeconds} s",
            // This exception quotes the response, which may repeat the secret path of the URL.
            HttpRequestException { HttpRequestError: HttpRequestError.InvalidResponse } =>
                "the response is not valid HTTP",
            var failure => PrintableText.Excerpt(TlsErrorText.Describe(failure)),
        };

    private async Task DeliverAllAsync()
    {
        await foreach (var entry in _queue.Reader.ReadAllAsync())
        {
            var context = ResilienceContextPool.Shared.Get(entry.Id, _stop.Token);
            Outcome<int> outcome;
            try
            {
                outcome = Outcome.FromResult(
                    await _pipeline.ExecuteAsync(attempt => PostAsync(entry, attempt.CancellationToken), context)
                );
            }
            catch (Exception e)
            {
                outcome = Outcome.FromException<int>(e);
            }

            ResilienceContextPool.Shared.Return(context);
            var isDelivered = outcome.Exception is null && outcome.Result is >= 200 and < 300;
            if (!isDelivered)
            {
                JournalLog.WebhookEventDropped(_logger, entry.Id, Name, Describe(outcome));
            }
        }
    }

    /// <returns>The HTTP status code. An enum as the result of a Polly pipeline would cause an AOT warning.</returns>
    private async ValueTask<int> PostAsync(ClusterEvent entry, CancellationToken cancellationToken)
    {
        var (options, client) = _endpoint;
        var body = CreateBody(entry);
        var timestamp = _clock.GetUtcNow().ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture);
        using var request = new HttpRequestMessage(HttpMethod.Post, options.Url)
        {
            Content = new StringContent(body, new MediaTypeHeaderValue("application/json")),
        };
        request.Headers.TryAddWithoutValidation("User-Agent", $"HaAgent/{ProductVersion.Current}");
        request.Headers.Add("webhook-id", entry.Id);
        request.Headers.Add("webhook-timestamp", timestamp);
        if (!options.SigningKey.IsEmpty)
        {
            request.Headers.Add("webhook-signature", Sign(options.SigningKey.AsSpan(), entry.Id, timestamp, body));
        }

        using var response = await client.SendAsync(
            request,
            HttpCompletionOption.ResponseHeadersRead,
            cancellationToken
        );
        return (int)response.StatusCode;
    }

    /// <summary>Adds the cluster's name, and the field <c>text</c> that chat services display.</summary>
    private string CreateBody(ClusterEvent entry)
    {
        var body = JsonSerializer.SerializeToNode(entry, EventJson.Default.ClusterEvent)!.AsObject();
        body["cluster"] = _scope;
        body["text"] = JsonValue.Create(CreateText(entry));
        return body.ToJsonString();
    }

    private string CreateText(ClusterEvent entry)
    {
        string?[] parts =
        [
            $"{_scope}/{entry.Member}: {entry.Message}",
            entry.Initiator is { Operator: null, Address: null } ? null : $"requested by {entry.Initiator}",
            entry.Reason is null ? null : $"reason: {entry.Reason}",
            entry.DescribeGap(),
        ];

        // Slack treats text in angle brackets as a link or a mention.
        return string.Join("; ", parts.OfType<string>())
            .Replace("&", "&amp;", StringComparison.Ordinal)
            .Replace("<", "&lt;", StringComparison.Ordinal)
            .Replace(">", "&gt;", StringComparison.Ordinal);
    }

    private sealed record Endpoint(WebhookOptions Options, HttpClient Client);
}
