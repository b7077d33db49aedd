using System.Net;
using System.Net.Sockets;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Platform.Network;

namespace HaAgent.Dcs.Consul.Client;

/// <summary>The causes of a failed request that the client handles or reports differently.</summary>
internal enum ConsulErrorKind
{
    /// <summary>No connection could be opened, so the request was not sent.</summary>
    Unreachable,

    /// <summary>The connection was closed before the response was complete.</summary>
    Disconnected,

    /// <summary>The TLS handshake failed, or the server does not speak Consul's protocol.</summary>
    Protocol,

    TimedOut,

    /// <summary>The Consul agent responded, but the Consul servers did not complete the request.</summary>
    Unavailable,

    /// <summary>The ACL token is unknown or lacks a permission.</summary>
    Denied,

    /// <summary>Consul does not accept the request, for example because it is too large.</summary>
    Rejected,

    /// <summary>Consul works, but a key, the session or the token has changed during the attempt.</summary>
    Outdated,
}

/// <summary>The reason why a request to Consul failed.</summary>
/// <param name="Message">The cause and the remedy, as a clause without a final period. Contains no secret.</param>
/// <remarks>Consul has no error codes. No other type interprets its error messages.</remarks>
internal sealed record ConsulError(ConsulErrorKind Kind, string Message)
{
    private const string TtlRangeMarker = "must be between [";

    private const int MaxQuotedLength = 300;

    public static readonly ConsulError NotConsul = new(
        ConsulErrorKind.Protocol,
        "the response is not one of Consul's HTTP API; check consul.host and consul.scheme"
    );

    public static readonly ConsulError NoLeader = new(
        ConsulErrorKind.Unavailable,
        "the Consul servers have no leader, so they have probably lost their quorum; start the failed Consul servers"
    );

    public static readonly ConsulError NoServer = new(
        ConsulErrorKind.Unavailable,
        "the Consul agent responds, but it reaches no working Consul server; check the network and \"consul members\""
    );

    public static readonly ConsulError KeysDenied = Denied("write access to the cluster's keys (key_prefix)");

    /// <summary>Whether Consul may have applied the request, or may still apply it.</summary>
    public bool MayHaveTakenEffect => Kind != ConsulErrorKind.Unreachable && !IsPermanent;

    /// <summary>Whether repeating the request cannot help until the operator has changed something.</summary>
    public bool IsPermanent => Kind is ConsulErrorKind.Denied or ConsulErrorKind.Rejected;

    private bool IsDnsFailure { get; init; }

    public DcsFailure Failure =>
        Kind switch
        {
            _ when IsDnsFailure => DcsFailure.NameResolution,
            ConsulErrorKind.TimedOut => DcsFailure.TimedOut,
            ConsulErrorKind.Unreachable or ConsulErrorKind.Disconnected => DcsFailure.Unreachable,
            _ => DcsFailure.Inconclusive,
        };

    public static ConsulError Outdated(string message) => new(ConsulErrorKind.Outdated, message);

    public static ConsulError TimedOut(TimeSpan timeout) =>
        new(ConsulErrorKind.TimedOut, $"no response within {timeout.TotalSeconds:0.0##} s");

    /// <summary>Classifies a response whose status the request does not expect.</summary>
    /// <remarks>Consul reports most errors with status 500, so only the text distinguishes them.</remarks>
    public static ConsulError FromResponse(ConsulRequest request, HttpStatusCode status, string text)
    {
        bool Has(string part) => text.Contains(part, StringComparison.Ordinal);
        var quoted = $"HTTP status {(int)status}: {Quote(text)}";
        return status switch
        {
            _ when Has("ACL not found") => new(
                ConsulErrorKind.Denied,
                "the ACL token is unknown, has expired or was deleted; unless a Consul server has just restarted, put a valid token in consul.token or consul.token_file, and reload a running agent"
            ),
            _ when Has("Permission denied") => DescribeDenial(request),
            _ when Has("No cluster leader") => NoLeader,
            _ when Has("No known Consul servers") || Has("failed to get conn") => NoServer,
            _ when Has("No path to datacenter") => new(
                ConsulErrorKind.Unavailable,
                "Consul knows no reachable datacenter with the name in consul.dc; see \"consul catalog datacenters\""
            ),
            _ when Has("Missing node registration") => new(
                ConsulErrorKind.Unavailable,
                "the Consul agent's node is not in the catalog, so it cannot have a session; check that the Consul agent has joined the datacenter that holds the keys"
            ),
            _ when Has("HTTP request to an HTTPS server") => new(
                ConsulErrorKind.Protocol,
                "the port requires TLS; set consul.scheme to https, and set consul.cacert"
            ),
            HttpStatusCode.TooManyRequests => new(
                ConsulErrorKind.Unavailable,
                $"a limit of Consul is reached ({quoted}); raise it in the \"limits\" section of Consul's configuration"
            ),
            HttpStatusCode.RequestEntityTooLarge => new(
                ConsulErrorKind.Rejected,
                $"the value is too large for one transaction ({quoted}); shorten it, or raise Consul's limits.txn_max_req_len and limits.kv_max_value_size"
            ),
            HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden => new(
                ConsulErrorKind.Denied,
                $"{quoted}; check consul.token, and whether Consul's http_config blocks this client"
            ),
            >= HttpStatusCode.InternalServerError => new(
                ConsulErrorKind.Unavailable,
                $"{quoted}; check the logs of the Consul servers"
            ),
            _ => new(ConsulErrorKind.Protocol, $"{quoted}; check that consul.host is the HTTP API of a Consul agent"),
        };
    }

    /// <summary>Returns the servers' minimum TTL if they have rejected the requested one; otherwise null.</summary>
    /// <remarks>
    /// Only this error shows the setting. Its text is <c>... must be between [10s=24h0m0s]</c>. A minimum below one
    /// second has a smaller unit, and is returned as zero.
    /// </remarks>
    public static TimeSpan? FindMinimumTtl(ConsulReply reply) =>
        !reply.IsSuccess && reply.Text.Split(TtlRangeMarker) is [_, var range]
            ? GoDuration.Parse(range.Split('=')[0]) ?? TimeSpan.Zero
            : null;

    /// <summary>Whether an operation of a transaction lacked a permission.</summary>
    public static bool IsDenial(TxnErrorJson error) =>
        error.What.StartsWith("Permission denied", StringComparison.Ordinal);

    /// <summary>Whether an operation of a transaction named a session that no longer exists.</summary>
    public static bool IsInvalidSession(TxnErrorJson error) =>
        error.What.StartsWith("invalid session", StringComparison.Ordinal);

    public static ConsulError FromException(HttpRequestException exception, Uri address)
    {
        var cause = exception.GetBaseException();
        var kind = (exception.InnerException as HttpRequestException ?? exception).HttpRequestError;
        if (TlsErrorText.TryDescribe(exception) is not null || kind == HttpRequestError.SecureConnectionError)
        {
            return new(
                ConsulErrorKind.Protocol,
                $"TLS failed: {TlsErrorText.Describe(exception)}; check consul.scheme, consul.cacert, consul.cert and consul.key"
            );
        }

        if (cause is HostLookupException)
        {
            return new(
                ConsulErrorKind.Unreachable,
                $"the Consul agent is unreachable ({cause.Message}); check the name servers and consul.host"
            )
            {
                IsDnsFailure = true,
            };
        }

        if (kind is HttpRequestError.ConnectionError)
        {
            var reason = cause is SocketException ? cause.Message : "the connection attempt timed out";
            return new(
                ConsulErrorKind.Unreachable,
                $"the Consul agent is unreachable ({reason}); start it, or correct consul.host"
            );
        }

        if (kind is HttpRequestError.InvalidResponse or HttpRequestError.ConfigurationLimitExceeded)
        {
            return NotConsul;
        }

        // In TLS 1.3, a client whose certificate is rejected may see only that the connection is closed.
        var tlsCause = address.Scheme == Uri.UriSchemeHttps ? "rejects the client certificate in consul.cert, " : "";
        return new(
            ConsulErrorKind.Disconnected,
            $"the Consul agent closed the connection; it {tlsCause}is stopping, or has reached limits.http_max_conns_per_client; also check that consul.host has the port of the HTTP API"
        );
    }

    public override string ToString() => Message;

    public static ConsulError Denied(string permission) =>
        new(
            ConsulErrorKind.Denied,
            $"permission denied; consul.token or consul.token_file must hold an ACL token whose policy grants {permission}"
        );

    private static ConsulError DescribeDenial(ConsulRequest request) =>
        request.Path.Split('/')[0] switch
        {
            "session" => Denied("write access to the sessions of the Consul agent's node (session_prefix)"),
            "agent" or "catalog" => Denied("write access to the cluster's service (service_prefix)"),
            _ => KeysDenied,
        };

    private static string Quote(string text) =>
        string.Concat(text.Trim().Take(MaxQuotedLength).Select(c => char.IsControl(c) ? ' ' : c));
}
