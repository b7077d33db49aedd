using System.Net.Http.Headers;

namespace HaAgent.Platform.Http;

/// <summary>The response of a member, or the reason why there is none.</summary>
/// <param name="Status">The HTTP status code; null if no response arrived.</param>
/// <param name="Text">The body, or the reason why no response arrived.</param>
/// <param name="IsUnsent">
/// Whether the request is known not to have been sent. After any other failure, the member may be executing it.
/// </param>
public sealed record MemberReply(int? Status, string Text, MemberFailure? Failure = null, bool IsUnsent = false)
{
    /// <summary>The body as it was received.</summary>
    public byte[] Bytes { get; init; } = [];

    /// <summary>Null if no response arrived.</summary>
    public HttpResponseHeaders? Headers { get; init; }

    /// <summary>The text after the status code; null if there is none.</summary>
    public string? ReasonPhrase { get; init; }

    /// <inheritdoc cref="PeerTlsException.UnpinnedKey"/>
    public string? UnpinnedKey { get; init; }

    /// <summary>Describes an unexpected outcome in the form of <c>patronictl</c>.</summary>
    public string Describe() => Status is null ? Text : $"status code={Status}, ({Text})";
}

/// <summary>Why a request to a member has no response.</summary>
public enum MemberFailure
{
    UnusableUrl,

    /// <summary>The connection was refused, which proves that no agent is listening.</summary>
    Refused,

    /// <summary>TLS failed, which proves that a server is listening.</summary>
    Tls,
    Timeout,

    /// <summary>A reset, a missing route, a failed DNS lookup or the like.</summary>
    Other,
}
