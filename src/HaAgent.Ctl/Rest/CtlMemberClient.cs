using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Configuration.Tls;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Platform.Http;
using HaAgent.Platform.Network;
using Polly;
using Polly.Retry;

namespace HaAgent.Ctl.Rest;

/// <summary>The client of one command. The text of each reply is safe to print.</summary>
internal sealed class CtlMemberClient : MemberClient
{
    /// <summary>
    /// The timeout for long operations such as a restart, whose shutdown checkpoint and recovery can take hours.
    /// </summary>
    public static readonly TimeSpan LongOperationTimeout = TimeSpan.FromHours(6);

    private const int MaxReplyBytes = 4 * 1024 * 1024;

    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Retries failed connection attempts, so that a command can succeed while the member's agent is restarting.
    /// Retrying is safe because no request has been sent yet.
    /// </summary>
    private readonly ResiliencePipeline _connectRetry;
    private readonly CtlOptions _settings;
    private readonly CancellationToken _cancellation;
    private long _credentialsVersion = CredentialFiles.Shared.Version;

    public CtlMemberClient(CtlOptions settings, TimeProvider clock, CancellationToken cancellationToken)
        : base(clock, ConnectTimeout, $"haagentctl/{ProductVersion.Current}", maxResponseBytes: MaxReplyBytes)
    {
        _settings = settings;
        _cancellation = cancellationToken;
        UseTls(MemberTls.CreateForCtl(settings), MemberTls.DoesCtlVerify(settings));
        var retry = new RetryStrategyOptions
        {
            // A rejected certificate would only be rejected again.
            ShouldHandle = new PredicateBuilder().Handle<Exception>(e =>
                IsConnectFailure(e) && PeerTlsException.Find(e) is null
            ),
            MaxRetryAttempts = 3,
            Delay = TimeSpan.FromMilliseconds(200),
        };
        _connectRetry = new ResiliencePipelineBuilder { TimeProvider = clock }
            .AddRetry(retry)
            .Build();
    }

    /// <summary>The REST API credentials. They are loaded by the first request that needs them.</summary>
    public Lazy<BasicCredentials?>? Credentials { get; init; }

    /// <summary>The operator and the reason, which accompany each state-changing request.</summary>
    public RequestOrigin? Origin { get; init; }

    /// <summary>Sends a request to a member. Network errors and timeouts are returned, not thrown.</summary>
    /// <param name="timeout">The timeout, including retries. The default suits requests that end at once.</param>
    public Task<MemberReply> SendAsync(
        HttpMethod method,
        Member member,
        string path,
        JsonObject? body = null,
        TimeSpan? timeout = null
    ) =>
        SendAsync(
            member,
            new(method, path, timeout ?? DefaultTimeout, body is null ? null : JsonText.Compact(body)),
            _cancellation
        );

    protected override string? GetAuthorization(HttpMethod method, Uri url) =>
        CtlOptions.NeedsCredentials(method) ? Credentials?.Value?.ToHeader() : null;

    protected override async Task<MemberReply> SendAsync(Uri url, MemberRequest request, CancellationToken token)
    {
        // The URL comes from the DCS. In a cluster that uses TLS, an http URL must not expose the password.
        if (GetAuthorization(request.Method, url) is not null && !_settings.MaySendCredentialsTo(url))
        {
            var problem =
                $"{url.Authority} does not use TLS, so the password is not sent there. Set restapi.certfile on that member, or use --insecure";
            return new(Status: null, problem, MemberFailure.UnusableUrl, IsUnsent: true);
        }

        // A long-running command can outlast a certificate, so load the files again if they have changed.
        var version = CredentialFiles.Shared.Version;
        if (Interlocked.Exchange(ref _credentialsVersion, version) != version)
        {
            UseTls(MemberTls.CreateForCtl(_settings), MemberTls.DoesCtlVerify(_settings));
        }

        await HostResolver.Shared.PrepareAsync(url, token);
        var origin = CtlOptions.NeedsCredentials(request.Method) ? Origin : null;
        var reply = await base.SendAsync(url, request with { Origin = origin }, token);
        var text = reply.Failure switch
        {
            MemberFailure.Tls => $"TLS failed: {reply.Text}",
            MemberFailure.Timeout when reply.IsUnsent =>
                $"no connection to {url.Authority} within {ConnectTimeout.TotalSeconds:0} seconds",
            MemberFailure.Timeout => $"no answer within {request.Timeout.TotalSeconds:0} seconds",
            _ => reply.Text.Replace("\r\n", "\n", StringComparison.Ordinal),
        };
        return reply with { Text = PrintableText.Escape(text, keep: reply.Status is null ? "" : "\n\t") };
    }

    protected override ValueTask<MemberReply> ExchangeAsync(Uri url, MemberRequest request, CancellationToken token) =>
        request.FailsFast
            ? base.ExchangeAsync(url, request, token)
            : _connectRetry.ExecuteAsync(attempt => base.ExchangeAsync(url, request, attempt), token);
}
